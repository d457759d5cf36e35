//! Refuses a move that would promote a replica which lacks data. A standby and a ban only warn; see [`super::advice`].

use crate::auth::User;
use crate::commands::readiness::planned;
use crate::commands::replicas::{Comparison, LAG_MAX};
use crate::commands::resource::simulate;
use crate::run::{Ctx, Done, Sink, Stop};
use futures_util::future::join_all;
use rhapsody_cib::Cib;
use rhapsody_ops::resource::{move_constraints, tree};
use rhapsody_procedures::{Handover, View, handovers_between};
use rhapsody_readiness::outlook;
use rhapsody_reports::task::CommandOptions;
use rhapsody_reports::{Report, messages};
use std::time::Duration;

/// How often a replica that is behind is compared, which gives it about ten seconds to catch up or reconnect. A forced
/// move waits too, so that a short lag loses nothing.
const ROUNDS: usize = 5;
/// The limit of one comparison. It is longer than those of its two queries, whose errors say more.
const TIMEOUT: Duration = Duration::from_secs(15);

/// The guard of any change, which judges it only if it has the preference of a move.
pub async fn check_change(ctx: &Ctx, old: &Cib, new: &Cib, forced: bool) -> Done {
    if move_constraints::adds_preference(old, new) { check_move(ctx, old, new, forced).await } else { Ok(()) }
}

/// Judges the promotions that the constraints of `new` cause.
pub async fn check_move(ctx: &Ctx, old: &Cib, new: &Cib, forced: bool) -> Done {
    if !tree::has_promotable(old) {
        return Ok(());
    }
    let (old, new, site) = (old.clone(), new.clone(), planned::site(ctx).await);
    let predict = move |cib: &Cib, before: &View| {
        handovers_between(before, &View::new(outlook(cib, &site).cib, site.now))
    };
    let handovers = simulate(ctx, move || Ok(caused_by_constraints(old, &new, predict))).await?;
    // A user who may move a resource need not have the right to ask the nodes.
    let asker = Ctx::new(ctx.app.clone(), User::superuser(), CommandOptions::default(), Sink::default());
    let compare = async |handover: &Handover| {
        let answer = tokio::time::timeout(TIMEOUT, handover.compare(&asker, &[])).await;
        answer.unwrap_or_else(|_| Comparison::Failed("no answer came in time".to_owned()))
    };
    let compare = &compare;
    let asking = Vec::from_iter(handovers.iter().map(|it| last_answer(LAG_MAX, move || compare(it))));
    let answers = join_all(asking).await;
    let mut result = Ok(());
    for (handover, answer) in handovers.iter().zip(answers) {
        let Some(reason) = handover.describe(&answer) else { continue };
        match answer {
            Comparison::Behind(_) => {
                let loss = messages::resource_move_loses_data(&handover.id, &handover.to, &reason);
                ctx.report(Report::unless_forced(forced, loss));
                result = if forced { Ok(()) } else { Err(Stop) };
            }
            Comparison::Unsupported(_) => {}
            _ => ctx.warning(messages::replica_not_compared(&reason)),
        }
    }
    result
}

/// Leaves out the promotions that would come anyway, as in a failover, or by a standby in the same change.
fn caused_by_constraints(
    old: Cib,
    new: &Cib,
    predict: impl Fn(&Cib, &View) -> Vec<Handover>,
) -> Vec<Handover> {
    let before = View::new(old, super::now());
    let mut handovers = predict(new, &before);
    if !handovers.is_empty() {
        let mut unmoved = new.clone();
        let section = unmoved.constraints_mut();
        unmoved.clear(section);
        for constraint in before.cib.constraints().into_iter().flat_map(|all| before.cib.children(all)) {
            unmoved.copy_before(section, None, &before.cib, constraint);
        }
        let anyway = predict(&unmoved, &before);
        handovers.retain(|it| !anyway.contains(it));
    }
    handovers
}

/// Repeats a comparison while the replica is behind. Only one that has caught up undoes such an answer.
async fn last_answer<F: Future<Output = Comparison>>(pause: Duration, compare: impl Fn() -> F) -> Comparison {
    let mut answer = compare().await;
    for _ in 1..ROUNDS {
        if !matches!(answer, Comparison::Behind(_)) {
            break;
        }
        tokio::time::sleep(pause).await;
        match compare().await {
            // A failed query is not repeated, because failed logins can lock an account.
            Comparison::Failed(_) => break,
            later => answer = later,
        }
    }
    answer
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::test_clusters::{DB, cluster, edited};
    use rhapsody_ops::resource::move_constraints::Placement;
    use rhapsody_status::effects;
    use std::cell::Cell;

    #[tokio::test]
    async fn only_a_lag_that_lasts_is_a_definite_answer() {
        let (behind, failed) =
            (Comparison::Behind("lags".to_owned()), Comparison::Failed("denied".to_owned()));
        for (rounds_behind, then, expected) in [
            (3, &Comparison::CaughtUp, &Comparison::CaughtUp),
            (100, &Comparison::CaughtUp, &behind),
            (0, &failed, &failed),
            (1, &failed, &behind),
        ] {
            let round = Cell::new(0);
            let compare = || {
                let is_behind = round.replace(round.get() + 1) < rounds_behind;
                std::future::ready(if is_behind { behind.clone() } else { then.clone() })
            };
            assert_eq!(last_answer(Duration::ZERO, compare).await, *expected, "{rounds_behind}");
        }
    }

    #[test]
    fn a_promotion_that_a_standby_causes_is_not_blamed_on_a_move() {
        let old = cluster(DB, "");
        let targets = |preferred: &str, is_standby: bool| {
            let new = edited(&old, |cib| {
                Placement { resource: "db-clone", role: "Promoted", node: preferred, end: None }.prefer(cib);
                if is_standby {
                    rhapsody_procedures::records::set(cib, "n1", "standby", "on");
                }
            });
            let predict = |cib: &Cib, before: &View| {
                handovers_between(
                    before,
                    &View::new(Cib::try_from(effects::of(cib, 0).unwrap().after).unwrap(), 0),
                )
            };
            Vec::from_iter(
                caused_by_constraints(old.cib.clone(), &new.cib, predict).into_iter().map(|it| it.to),
            )
        };
        assert_eq!(targets("n2", false), ["n2"]);
        assert_eq!(targets("n1", true), [""; 0]);
    }
}
