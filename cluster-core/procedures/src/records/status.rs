//! The warnings about planned work that the status shows.

use super::{DRAIN, Drain, Mode, Reason, Rehearsal, read_all, rehearsal, unfinished_reboot};
use crate::preferences;
use crate::rehearsal::way_back;
use crate::view::View;
use rhapsody_cib::Cib;
use rhapsody_cib::time::format_local;
use rhapsody_rest::rolling::{RebootStep, RollingReboot};
use rhapsody_status::Warning;

/// One warning for each node with a recorded standby, maintenance or drain, and for an unfinished rolling reboot or
/// rehearsal.
pub fn warnings(cib: &Cib) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for mode in Mode::ALL {
        for (node, reason) in mode.reasons(cib).into_iter().filter(|(_, reason)| reason.overdue.is_none()) {
            warnings.push(warning("NODE_IS_OUT", &format!("{node} is in {} ({reason})", mode.attribute)));
        }
    }
    warnings.extend(overdue(cib).iter().map(|text| warning("MAINTENANCE_OVERDUE", text)));
    warnings
        .extend(read_all::<Drain>(cib, DRAIN).iter().map(|(node, drain)| drain_warning(cib, node, drain)));
    warnings.extend(unfinished_reboot(cib).map(|run| reboot_warning(&run)));
    warnings.extend(rehearsal(cib).map(|(_, record)| rehearsal_warning(cib, record)));
    warnings
}

/// A message for each maintenance that its timer could not end.
pub fn overdue(cib: &Cib) -> Vec<String> {
    let describe = |(node, reason): (String, Reason)| {
        Some(format!(
            "The maintenance of {node} is overdue ({reason}). {}. When the work is done, run 'rhapsody node unmaintenance {node}'",
            reason.overdue.as_ref()?
        ))
    };
    Mode::MAINTENANCE.reasons(cib).into_iter().filter_map(describe).collect()
}

fn drain_warning(cib: &Cib, node: &str, drain: &Drain) -> Warning {
    let (state, reason) = (drain.state(cib, node), &drain.reason);
    let ids = preferences::find(cib, preferences::OF_DRAIN)
        .into_iter()
        .filter_map(|element| cib.attr(element, "id"));
    let constraints: String = ids.map(|id| format!(", with the constraint {id}")).collect();
    let failure = drain.failed.as_ref().map(|failure| format!(", in which {failure}")).unwrap_or_default();
    warning(
        "NODE_IS_OUT",
        &format!("{node} is {state} ({reason}){failure}{constraints}: 'rhapsody node return {node}'"),
    )
}

fn reboot_warning(run: &RollingReboot) -> Warning {
    let hint = if run.stopped.is_some() {
        "; run 'rhapsody cluster reboot resume' or 'cancel'"
    } else if run.step == RebootStep::Command {
        "; if that was interrupted: 'rhapsody cluster reboot resume --run'"
    } else {
        ""
    };
    let (since, progress) = (format_local(run.since), run.progress());
    let text = format!("Rolling reboot (by {} since {since}): {progress}{hint}", run.by);
    warning("ROLLING_REBOOT_UNFINISHED", &text)
}

fn rehearsal_warning(cib: &Cib, record: Rehearsal) -> Warning {
    // There is no clock here. At the rehearsal's own time, an expired failure only adds a needless cleanup.
    let advise = |_| way_back::advice(&View::new(cib.clone(), record.reason.since), &record, true);
    let advice = record.held.as_ref().and_then(advise).unwrap_or_default();
    let Rehearsal { reason, resource, node, constraints, held, .. } = record;
    let constraints: String = constraints.iter().map(|id| format!(", with the constraint {id}")).collect();
    // A rehearsal's `until` is the time of a takeover, and would be misread as its end.
    let reason = Reason { until: None, ..reason };
    let text = match held {
        Some(cause) => format!(
            "A failed rehearsal ({reason}) holds {resource} away from its node{constraints}, because {cause}. {advice}"
        ),
        None => format!("Rehearsal of {resource} on {node} ({reason}){constraints}"),
    };
    warning("REHEARSAL_UNFINISHED", &text)
}

/// Escapes the text, since any tool may have written the records.
fn warning(code: &'static str, text: &str) -> Warning {
    Warning { code, text: rhapsody_text::printable::line(text).into_owned() }
}
