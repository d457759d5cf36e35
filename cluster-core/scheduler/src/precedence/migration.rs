//! Applies an order to live migrations, each of which is a start and a stop at once (Pacemaker Explained, "Migrating
//! Resources").
//!
//! A migration departs with `migrate_to` on its source, and arrives with `migrate_from` on its target.

use super::Fact::{Blocked, Required};
use super::constraint::Strength;
use super::pair::Pair;
use super::{Cause, Kind, Precedence, Precedences};
use crate::steps::{StepIdx, Task, Verb};

pub(super) fn lower(pair: Pair, out: &mut Precedences) {
    let Pair { steps, first, then, strength, .. } = pair;
    let departure = steps.find(then.resource, Task::MigrateTo);
    match (first.verb, then.verb, departure) {
        (Verb::Start | Verb::Promote, Verb::Start, _) => {
            if let Some(departure) = departure {
                depart_after_activation(pair, departure, out);
            }
            if strength == Strength::Mandatory {
                block_migration_during_restart(pair, out);
            }
        }
        (Verb::Stop, Verb::Stop, Some(departure)) => depart_after_stop(pair, departure, out),
        (Verb::Demote, Verb::Stop, Some(departure)) => {
            out.link_all(steps.end(first.resource, Verb::Demote), Kind::Sequence, [departure]);
        }
        _ => {}
    }
}

/// The `migrate_from` that takes the place of the start of `first`.
fn arrival_of_first(pair: Pair) -> Option<StepIdx> {
    pair.steps.find(pair.first.resource, Task::MigrateFrom).filter(|_| pair.first.verb == Verb::Start)
}

/// `then` departs after `first` has started, arrived or been promoted.
fn depart_after_activation(pair: Pair, departure: StepIdx, out: &mut Precedences) {
    let Pair { steps, first, .. } = pair;
    let Some(arrival) = arrival_of_first(pair) else {
        return out.link_all(steps.end(first.resource, first.verb), Kind::Sequence, [departure]);
    };
    out.link(arrival, Kind::Sequence, departure);
    // This wait takes effect only if the migration of `first` is blocked, and it is started instead.
    if let Some(start) = steps.start(first.resource) {
        out.weak_waits.push(Precedence { before: start, after: departure });
    }
}

/// If `first` goes down and comes back without a migration, `then` cannot keep running meanwhile, so it cannot migrate.
fn block_migration_during_restart(pair: Pair, out: &mut Precedences) {
    let Pair { steps, first, then, .. } = pair;
    let Some(arrival) = steps.find(then.resource, Task::MigrateFrom) else { return };
    let comes_back = steps.begin(first.resource, first.verb).next().map(Required);
    let does_not_migrate = arrival_of_first(pair).map(Blocked);
    for down in steps.begin(first.resource, first.verb.inverse()) {
        let premises = [Required(down)].into_iter().chain(comes_back).chain(does_not_migrate);
        out.imply_with_cause(Cause::Step(down), premises, Blocked(arrival));
    }
}

/// `then` departs after `first` has stopped.
fn depart_after_stop(pair: Pair, departure: StepIdx, out: &mut Precedences) {
    let Pair { ctx, steps, first, .. } = pair;
    if ctx.config[first.resource].is_primitive() {
        out.wait_for_probes(first.resource, [departure]);
    }
    let stops = steps.end(first.resource, Verb::Stop);
    if steps.find(first.resource, Task::MigrateFrom).is_some() {
        // These waits take effect only if the migration of `first` is blocked, and it is stopped instead.
        out.weak_waits.extend(stops.map(|before| Precedence { before, after: departure }));
    } else {
        out.link_all(stops, Kind::Sequence, [departure]);
    }
}
