//! Standby and maintenance of nodes, with a recorded reason and an optional end time.

use super::{advice, own_name};
use crate::commands::cib;
use crate::commands::live::operate;
use crate::commands::preview::Scenario;
use crate::commands::resource::Step;
use crate::run::commit::{apply, attempts};
use crate::run::{Ctx, Done, Stop};
use rhapsody_cib::Cib;
use rhapsody_ops::table;
use rhapsody_procedures::records::{self, Mode, Reason};
use rhapsody_procedures::validate_reason;
use rhapsody_reports::messages;
use rhapsody_requests::rolling::NodesOut;
use serde_json::json;

/// The longest time after which the same duration still counts as a repetition, and not as an extension.
const REPETITION_MAX_S: i64 = 60;

/// `node standby`.
pub async fn standby(ctx: &Ctx, request: NodesOut) -> Done {
    Change::new(ctx, request, Mode::STANDBY).await?.run(ctx).await
}

pub async fn preview_standby(ctx: &Ctx, old: &Cib, request: NodesOut) -> Done<Scenario> {
    let change = Change::new(ctx, request, Mode::STANDBY).await?;
    advice::warn(ctx, &change.step()).await;
    change.edit(ctx, old).await.map(Scenario::new)
}

/// `node maintenance`.
pub async fn maintenance(ctx: &Ctx, request: NodesOut) -> Done {
    Change::new(ctx, request, Mode::MAINTENANCE).await?.run(ctx).await
}

pub async fn preview_maintenance(ctx: &Ctx, old: &Cib, request: NodesOut) -> Done<Scenario> {
    Change::new(ctx, request, Mode::MAINTENANCE).await?.edit(ctx, old).await.map(Scenario::new)
}

/// Turns a mode on, and records the reason in the same change.
struct Change {
    mode: Mode,
    reason: Reason,
    /// `None` selects all nodes.
    nodes: Option<Vec<String>>,
}

impl Change {
    async fn new(ctx: &Ctx, request: NodesOut, mode: Mode) -> Done<Change> {
        let reason = validate_reason(ctx, request.reason, request.until.as_deref())?;
        let nodes = match (request.all, request.nodes.is_empty()) {
            (true, true) => None,
            (true, false) => return Err(ctx.stop(messages::command_invalid_payload_nodes_and_all())),
            (false, true) => Some(vec![own_name(&ctx.app).await]),
            (false, false) => Some(request.nodes),
        };
        Ok(Change { mode, reason, nodes })
    }

    /// The operation that turns the mode on. Its parameter has the name of the attribute that it sets.
    fn step(&self) -> Step {
        let (for_all, for_list) = if self.mode == Mode::STANDBY {
            (table::NODE_STANDBY_UNSTANDBY_ALL.name, table::NODE_STANDBY_UNSTANDBY_LIST.name)
        } else {
            (table::NODE_MAINTENANCE_UNMAINTENANCE_ALL.name, table::NODE_MAINTENANCE_UNMAINTENANCE_LIST.name)
        };
        let attribute = self.mode.attribute;
        let (command, params) = match &self.nodes {
            None => (for_all, json!({attribute: true})),
            Some(nodes) => (for_list, json!({attribute: true, "node_names": nodes})),
        };
        Step { command: command.to_owned(), params }
    }

    async fn run(&self, ctx: &Ctx) -> Done {
        advice::warn(ctx, &self.step()).await;
        for attempt in attempts() {
            let old = cib::current(ctx).await?;
            let new = self.edit(ctx, &old).await?;
            if apply(ctx, &old, new, attempt).await? {
                return Ok(());
            }
        }
        Err(Stop)
    }

    /// Returns the CIB after the change.
    async fn edit(&self, ctx: &Ctx, old: &Cib) -> Done<Cib> {
        let Step { command, params } = self.step();
        let (mut new, outcome) = operate(ctx, &command, params, old.clone()).await?;
        if !outcome.done {
            ctx.report_all(outcome.reports);
            return Err(Stop);
        }
        let mut selected: Vec<String> = records::nodes(&new).map(|(node, _)| node.to_owned()).collect();
        selected.retain(|node| self.nodes.as_ref().is_none_or(|nodes| nodes.contains(node)));
        let mut recorded = self.mode.reasons(old);
        recorded.retain(|(_, earlier)| is_repetition(earlier, &self.reason));
        if selected.iter().all(|node| recorded.iter().any(|(name, _)| name == node)) {
            return Ok(old.clone());
        }
        // The operation has raised the epoch, and a record counts its own from the old one.
        new.set_version(old.version());
        for node in &selected {
            records::write(&mut new, node, self.mode.reason_attribute, &self.reason);
        }
        Ok(new)
    }
}

/// Whether `later` asks for what `earlier` has recorded. An end that was given as a duration moves with each request,
/// so the same duration counts too, as long as little of it has passed.
fn is_repetition(earlier: &Reason, later: &Reason) -> bool {
    let length = |reason: &Reason| reason.until.map(|until| until.saturating_sub(reason.since));
    let is_soon = |length: i64| {
        (0..=REPETITION_MAX_S.min(length / 10)).contains(&later.since.saturating_sub(earlier.since))
    };
    let has_same_end = earlier.until == later.until
        || (length(earlier) == length(later) && length(later).is_some_and(is_soon));
    earlier.by == later.by && earlier.reason == later.reason && has_same_end
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_duration_is_a_repetition_at_first_and_an_extension_later() {
        let reason = |by: &str, since: i64, until: Option<i64>| {
            let mut reason = Reason::new(by, since);
            reason.until = until;
            reason
        };
        for (earlier_end, by, since, end, expected) in [
            (None, "ann", 5000, None, true),
            (None, "joe", 1, None, false),
            (None, "ann", 1, Some(7200), false),
            (Some(7200), "ann", 5000, Some(7200), true),
            (Some(7200), "ann", 60, Some(7260), true),
            (Some(7200), "ann", 61, Some(7261), false),
            (Some(7200), "ann", 1, Some(7230), false),
            (Some(30), "ann", 20, Some(50), false),
        ] {
            let found = is_repetition(&reason("ann", 0, earlier_end), &reason(by, since, end));
            assert_eq!(found, expected, "{earlier_end:?} {by} {since} {end:?}");
        }
    }
}
