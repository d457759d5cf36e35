//! `stonith history`: shows and clears the fencing history, which all members share.

use crate::Done;
use crate::commands::{no_arguments, usage};
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_reports::core::{FenceEvent, FenceState};
use rhapsody_requests as requests;
use rhapsody_requests::Nothing;
use rhapsody_requests::fencing::CleanHistory;
use rhapsody_status::{FenceWords, fencings_found};

pub fn show(context: &mut Context, words: &[String]) -> Done {
    let node = optional_node(words)?;
    let history = read_history(context)?;
    let selected: Vec<&FenceEvent> = history
        .iter()
        .filter(|event| node.is_none_or(|node| node.eq_ignore_ascii_case(&event.target)))
        .collect();
    if context.wants_json() {
        return context.json(&selected);
    }
    for event in &selected {
        let mut line = FenceWords { technical: true, last: false }.tell(event, &history);
        // Scripts read the output of pcs, which has no reason.
        if let Some(reason) = event.reason.as_ref().filter(|_| !crate::version::is_called_pcs()) {
            let label = if event.state == FenceState::Failed { "error" } else { "reason" };
            line += &format!(", {label}='{}'", rhapsody_text::printable::line(reason));
        }
        context.line(line);
    }
    context.line(fencings_found(selected.len()));
    Ok(())
}

pub fn cleanup(context: &mut Context, words: &[String]) -> Done {
    let node = optional_node(words)?;
    context.run(requests::STONITH_HISTORY_CLEANUP, &CleanHistory { node: node.map(str::to_owned) })
}

/// Only prints the number of events. All members already have the same history, so there is nothing to gather.
pub fn update(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let count = read_history(context)?.len();
    eprintln!("gather fencing-history from all nodes\n{}", fencings_found(count));
    Ok(())
}

fn read_history(context: &mut Context) -> Result<Vec<FenceEvent>, Failure> {
    context.run(requests::STONITH_HISTORY, &Nothing {})
}

fn optional_node(words: &[String]) -> Result<Option<&str>, Failure> {
    match words {
        [] => Ok(None),
        [node] => Ok(Some(node)),
        _ => Err(usage()),
    }
}
