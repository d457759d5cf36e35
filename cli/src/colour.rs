//! Colour for `status` and `log` on a terminal: green for healthy, yellow for stopped or unmanaged, red for failed.
//!
//! The text is coloured here, not where it is written, because it may come from the pcsd of another
//! version. Colour adds no information, and output that is piped does not change.

use crate::Done;
use crate::context::Context;
use anstream::{AutoStream, ColorChoice};
use anstyle::{AnsiColor, Style};
use rhapsody_event_log::Priority;
use std::fmt::Write as _;
use std::io::{IsTerminal, Write as _};

const HEALTHY: Style = AnsiColor::Green.on_default();
const WARNING: Style = AnsiColor::Yellow.on_default();
const FAILED: Style = AnsiColor::Red.on_default().bold();

/// Returns false if standard output is not a terminal, or if `NO_COLOR` is set.
pub fn is_enabled() -> bool {
    AutoStream::choice(&std::io::stdout()) != ColorChoice::Never
}

/// Whether a person reads standard output. Otherwise it must keep the layout that scripts expect.
pub fn is_for_a_person() -> bool {
    crate::misspelt::has_own_name() && std::io::stdout().is_terminal()
}

/// Prints status text, followed by a line end.
pub fn print_status(context: &mut Context, text: &str) -> Done {
    let lay_out = if is_for_a_person() { crate::columns::align } else { str::to_owned };
    if !is_enabled() || context.dry_run.is_some() {
        context.line(lay_out(text));
        return Ok(());
    }
    context.flush()?;
    let text = lay_out(&coloured(&rhapsody_text::printable::lines(text)));
    rhapsody_crm::say::note_output(anstream::stdout().write_all(text.as_bytes()));
    Ok(())
}

/// Prints text that has its colours, followed by a line end. All that users have written must be escaped already.
pub fn print_coloured(context: &mut Context, text: &str) -> Done {
    if !is_enabled() || context.dry_run.is_some() {
        context.line(anstream::adapter::strip_str(text).to_string());
        return Ok(());
    }
    context.flush()?;
    rhapsody_crm::say::note_output(writeln!(anstream::stdout(), "{text}"));
    Ok(())
}

/// Colours a state or the result of a health check in the table of services.
pub fn state(text: &str) -> String {
    let style = match text {
        "passing" => Some(HEALTHY),
        "pending" | "paused" => Some(WARNING),
        "failing" => Some(FAILED),
        _ if text.starts_with("Partial") || text.starts_with("Unpromoted") => Some(WARNING),
        _ => state_style(text),
    };
    style.map_or_else(|| text.to_owned(), |style| format!("{style}{text}{style:#}"))
}

/// Colours what is wrong in the lines about the cluster and its nodes.
pub fn alarms(text: &str) -> String {
    let alarms = [
        ("partition WITHOUT quorum", FAILED),
        ("OFFLINE", FAILED),
        ("UNCLEAN", FAILED),
        ("fencing off", WARNING),
    ];
    alarms.iter().fold(text.to_owned(), |text, (words, style)| {
        text.replace(words, &format!("{style}{words}{style:#}"))
    })
}

/// Prints a line of the log: errors are red, warnings yellow, and notices bold.
pub fn print_log_line(context: &mut Context, priority: Priority, text: &str) {
    if !is_enabled() {
        return context.line(text);
    }
    let style = match priority {
        Priority::Error => FAILED,
        Priority::Warning => WARNING,
        Priority::Notice => Style::new().bold(),
        Priority::Info => Style::new(),
    };
    let text = rhapsody_text::printable::line(text);
    rhapsody_crm::say::note_output(writeln!(anstream::stdout(), "{style}{text}{style:#}"));
}

/// Colours the sections of warnings and failures as a whole, and only the state in all other lines.
pub fn coloured(text: &str) -> String {
    let mut out = String::new();
    let mut section = "";
    for line in text.lines() {
        if line.is_empty() || (line.ends_with(':') && !line.starts_with(' ')) {
            section = line;
        }
        let (offset, style) = match section {
            "WARNINGS:" | "Pending Fencing Actions:" => (0, WARNING),
            "Failed Resource Actions:" | "Failed Fencing Actions:" => (0, FAILED),
            _ => find_state(line).unwrap_or((line.len(), Style::new())),
        };
        let (plain, marked) = line.split_at(offset);
        let _ = writeln!(out, "{plain}{style}{marked}{style:#}");
    }
    out
}

/// Returns the offset at which the state of a node, a resource or the partition begins in `line`, and its colour.
fn find_state(line: &str) -> Option<(usize, Style)> {
    let item = line.trim_start().strip_prefix("* ")?;
    // A resource's state follows its agent, which is in parentheses.
    let state = if let Some((_, state)) = item.split_once("):\t ") {
        state
    } else if item.starts_with("Current DC:") {
        item.rsplit_once(" - ")?.1
    } else if item.starts_with("Node ") || item.starts_with("RemoteNode ") {
        item.split_once(": ")?.1
    } else {
        // A list such as `Online: [ n1 n2 ]` begins with the state.
        item
    };
    Some((line.len() - state.len(), state_style(state)?))
}

/// Chooses the colour by the first word of `state` and by the flags in parentheses. Returns `None` for other text.
fn state_style(state: &str) -> Option<Style> {
    let first_word = state.split([' ', ':', ',']).next()?;
    let is_unmanaged = state.contains("(unmanaged") || state.contains("(maintenance");
    Some(match first_word {
        "FAILED" | "UNCLEAN" | "OFFLINE" | "RemoteOFFLINE" | "ORPHANED" => FAILED,
        "partition" if state.contains("WITHOUT") => FAILED,
        _ if state.contains("(UNCLEAN") || state.contains("blocked)") => FAILED,
        "Stopped" | "Stopping" | "Starting" | "Promoting" | "Demoting" | "Migrating" => WARNING,
        "standby" | "maintenance" | "pending" => WARNING,
        "Started" | "Promoted" | "Unpromoted" if is_unmanaged => WARNING,
        "Started" | "Promoted" | "Unpromoted" => HEALTHY,
        "Online" | "RemoteOnline" | "GuestOnline" | "online" | "partition" => HEALTHY,
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn states_get_their_colours() {
        for (line, marked, style) in [
            ("  * Online: [ n1 n2 ]", "Online: [ n1 n2 ]", HEALTHY),
            ("  * OFFLINE: [ n3 ]", "OFFLINE: [ n3 ]", FAILED),
            ("  * Node n3: UNCLEAN (offline)", "UNCLEAN (offline)", FAILED),
            ("  * Node n2 (2): standby", "standby", WARNING),
            ("  * FAILED\t(ocf:heartbeat:Dummy):\t Started n1", "Started n1", HEALTHY),
            ("  * a\t(ocf:heartbeat:Dummy):\t Started n1 (unmanaged)", "Started n1 (unmanaged)", WARNING),
            ("    * a\t(systemd:nginx):\t Stopped (disabled)", "Stopped (disabled)", WARNING),
            ("  * a\t(systemd:nginx):\t FAILED n1", "FAILED n1", FAILED),
            ("    * Promoted: [ n1 ]", "Promoted: [ n1 ]", HEALTHY),
            ("  * Current DC: n1 (version 1) - partition WITHOUT quorum", "partition WITHOUT quorum", FAILED),
        ] {
            let actual = find_state(line).map(|(offset, style)| (&line[offset..], style));
            assert_eq!(actual, Some((marked, style)), "{line}");
        }
        assert_eq!(find_state("  * 3 nodes configured"), None);
    }

    #[test]
    fn colour_changes_no_text() {
        let text = "Node List:\n  * Online: [ n1 ]\n\n\
                    Failed Resource Actions:\n  * a start on n1\n\nDaemon Status:\n";
        let coloured = coloured(text);
        assert!(coloured.contains(&format!("{FAILED}  * a start on n1{FAILED:#}\n\nDaemon Status:\n")));
        assert_eq!(anstream::adapter::strip_str(&coloured).to_string(), text);
    }
}
