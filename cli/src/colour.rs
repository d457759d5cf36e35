//! Colour for `status` and `log` on a terminal: green for healthy, yellow for stopped or unmanaged, red for failed.
//!
//! The text is coloured here, not where it is written, because it may come from the pcsd of another
//! version. Colour adds no information, and output that is piped does not change.

use crate::Done;
use crate::context::Context;
use anstream::{AutoStream, ColorChoice};
use anstyle::{AnsiColor, Style};
use rhapsody_story::Priority;
use std::fmt::Write as _;
use std::io::Write as _;

const HEALTHY: Style = AnsiColor::Green.on_default();
const STOPPED: Style = AnsiColor::Yellow.on_default();
const FAILED: Style = AnsiColor::Red.on_default().bold();

/// Returns false if standard output is not a terminal, or if `NO_COLOR` is set.
pub fn is_wanted() -> bool {
    AutoStream::choice(&std::io::stdout()) != ColorChoice::Never
}

/// Prints status text, followed by a line end.
pub fn status(context: &mut Context, text: &str) -> Done {
    if !is_wanted() {
        context.line(text);
        return Ok(());
    }
    context.flush()?;
    // A closed terminal is not an error of the command.
    let _ = anstream::stdout().write_all(coloured(&rhapsody_text::printable::lines(text)).as_bytes());
    Ok(())
}

/// Prints a line of the log: errors are red, warnings yellow, and notices bold.
pub fn log_line(context: &mut Context, priority: Priority, text: &str) {
    if !is_wanted() {
        return context.line(text);
    }
    let style = match priority {
        Priority::Error => FAILED,
        Priority::Warning => STOPPED,
        Priority::Notice => Style::new().bold(),
        Priority::Info => Style::new(),
    };
    let _ = writeln!(anstream::stdout(), "{style}{}{style:#}", rhapsody_text::printable::line(text));
}

/// Colours the sections of warnings and failures as a whole, and only the state in all other lines.
fn coloured(text: &str) -> String {
    let mut out = String::new();
    let mut section = "";
    for line in text.lines() {
        if line.is_empty() || (line.ends_with(':') && !line.starts_with(' ')) {
            section = line;
        }
        let (plain, marked, style) = match section {
            "WARNINGS:" | "Pending Fencing Actions:" => ("", line, STOPPED),
            "Failed Resource Actions:" | "Failed Fencing Actions:" => ("", line, FAILED),
            _ => {
                state(line).map_or((line, "", Style::new()), |(at, style)| (&line[..at], &line[at..], style))
            }
        };
        let _ = writeln!(out, "{plain}{style}{marked}{style:#}");
    }
    out
}

/// Returns the offset at which the state of a node, a resource or the partition begins in `line`, and its colour.
fn state(line: &str) -> Option<(usize, Style)> {
    let item = line.trim_start().strip_prefix("* ")?;
    let state = if let Some((_, state)) = item.split_once("):\t ") {
        state
    } else if item.starts_with("Current DC:") {
        item.rsplit_once(" - ")?.1
    } else if item.starts_with("Node ") || item.starts_with("RemoteNode ") {
        item.split_once(": ")?.1
    } else {
        item
    };
    let word = state.split([' ', ':', ',']).next()?;
    let is_unmanaged = state
        .split('(')
        .skip(1)
        .any(|flags| ["unmanaged", "maintenance"].iter().any(|flag| flags.starts_with(flag)));
    let style = match word {
        "FAILED" | "UNCLEAN" | "OFFLINE" | "RemoteOFFLINE" | "ORPHANED" => FAILED,
        "partition" if state.contains("WITHOUT") => FAILED,
        _ if state.contains("(UNCLEAN") || state.contains("blocked)") => FAILED,
        "Stopped" | "Stopping" | "Starting" | "Promoting" | "Demoting" | "Migrating" => STOPPED,
        "standby" | "maintenance" | "pending" => STOPPED,
        "Started" | "Promoted" | "Unpromoted" if is_unmanaged => STOPPED,
        "Started" | "Promoted" | "Unpromoted" | "Online" | "RemoteOnline" | "GuestOnline" | "online"
        | "partition" => HEALTHY,
        _ => return None,
    };
    Some((line.len() - state.len(), style))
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
            ("  * Node n2 (2): standby", "standby", STOPPED),
            ("  * FAILED\t(ocf:heartbeat:Dummy):\t Started n1", "Started n1", HEALTHY),
            ("  * a\t(ocf:heartbeat:Dummy):\t Started n1 (unmanaged)", "Started n1 (unmanaged)", STOPPED),
            ("    * a\t(systemd:nginx):\t Stopped (disabled)", "Stopped (disabled)", STOPPED),
            ("  * a\t(systemd:nginx):\t FAILED n1", "FAILED n1", FAILED),
            ("    * Promoted: [ n1 ]", "Promoted: [ n1 ]", HEALTHY),
            ("  * Current DC: n1 (version 1) - partition WITHOUT quorum", "partition WITHOUT quorum", FAILED),
        ] {
            assert_eq!(state(line).map(|(at, style)| (&line[at..], style)), Some((marked, style)), "{line}");
        }
        assert_eq!(state("  * 3 nodes configured"), None);
    }

    #[test]
    fn colour_changes_no_text() {
        let text = "Node List:\n  * Online: [ n1 ]\n\nFailed Resource Actions:\n  * a start on n1\n\nDaemon Status:\n";
        let coloured = coloured(text);
        assert!(coloured.contains(&format!("{FAILED}  * a start on n1{FAILED:#}\n\nDaemon Status:\n")));
        assert_eq!(anstream::adapter::strip_str(&coloured).to_string(), text);
    }
}
