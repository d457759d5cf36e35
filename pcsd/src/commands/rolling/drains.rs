//! Protects drains from a PUT. Its body is often older than the drain, so it may name a standby that is off.

use crate::run::{Ctx, Done};
use rhapsody_cib::{Cib, nvpair};
use rhapsody_procedures::records;
use rhapsody_reports::{Report, messages};

/// The record of the node's drain as text, if the node is still in standby.
pub fn active<'a>(cib: &'a Cib, node: &str) -> Option<&'a str> {
    let (_, element) = records::nodes(cib).find(|(name, _)| *name == node)?;
    nvpair::value(cib, element, "instance_attributes", records::DRAIN)
        .filter(|_| records::is_on(cib, node, "standby"))
}

/// Refuses a PUT that ends a drain or changes its record. If it is `forced`, that is only a warning.
pub fn check_put(ctx: &Ctx, old: &Cib, new: &Cib, forced: bool) -> Done {
    if !ctx.reports.keeps_drains {
        return Ok(());
    }
    for (node, _) in records::nodes(old) {
        if active(old, node).is_some_and(|record| active(new, node) != Some(record)) {
            let message = messages::put_would_end_drain(node);
            if !forced {
                return Err(ctx.fail(Report::error(message).forceable("FORCE")));
            }
            ctx.warning(message);
        }
    }
    Ok(())
}
