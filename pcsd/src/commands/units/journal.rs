//! Reads how a unit failed from this node's journal. The unit's own state is gone once it is started again.

use crate::commands::{Ctx, Done, on_nodes};
use rhapsody_rest::readiness::Document;
use serde::{Deserialize, Serialize};
use serde_json::Value;

const ENTRIES_MAX: usize = 40;
const LINES_MAX: usize = 8;
const LINE_CHARS_MAX: usize = 300;

/// A request for the journal of a unit. The times are those of the failed operation, in seconds since 1970.
#[derive(Serialize, Deserialize)]
pub struct Request {
    pub unit: String,
    pub began_s: i64,
    pub ended_s: i64,
}

/// How a unit's process ended, and the last lines of that run.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Excerpt {
    pub exit: Option<String>,
    pub lines: Vec<String>,
}

/// Handles a [`Request`] with this node's journal.
pub async fn local_excerpt(ctx: &Ctx, request: Document) -> Done<Document> {
    on_nodes::serve(ctx, request, |query: Request| {
        let arguments = [
            format!("--unit={}", query.unit),
            format!("--until=@{}", query.ended_s.saturating_add(2)),
            format!("--lines={ENTRIES_MAX}"),
        ];
        let arguments =
            arguments.into_iter().chain(["--reverse", "--output=json", "--quiet"].map(str::to_owned));
        excerpt(&super::output("journalctl", arguments.collect()).unwrap_or_default(), query.began_s)
    })
    .await
}

/// Describes the end of a process. `code` is systemd's exit code, such as `exited` or `killed`.
pub fn exit_text(code: &str, status: &str) -> String {
    match code {
        "exited" => format!("exited with status {status}"),
        _ => format!("was killed by signal {status}"),
    }
}

/// Extracts the unit's last run before the failure. `entries` has the newest first.
fn excerpt(entries: &str, began_s: i64) -> Excerpt {
    let mut result = Excerpt::default();
    for entry in entries.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok()) {
        let field = |name: &str| entry[name].as_str();
        if let (None, Some(code), Some(status)) = (&result.exit, field("EXIT_CODE"), field("EXIT_STATUS")) {
            result.exit = Some(exit_text(code, status));
        }
        let is_start = field("JOB_TYPE") == Some("start")
            && field("JOB_RESULT").is_none_or(|job_result| job_result == "done");
        result.lines.extend(field("MESSAGE").map(|text| text.chars().take(LINE_CHARS_MAX).collect()));
        let time_us = field("__REALTIME_TIMESTAMP").and_then(|text| text.parse::<i64>().ok());
        // Stop at the start of the failed run. A later start may belong to the recovery.
        if is_start && (result.exit.is_some() || time_us.is_some_and(|us| us / 1_000_000 < began_s)) {
            break;
        }
    }
    result.lines.truncate(LINES_MAX);
    result.lines.reverse();
    result
}

#[cfg(test)]
mod tests {
    use super::*;

    const STARTED: &str = r#""MESSAGE":"Started","JOB_TYPE":"start","JOB_RESULT":"done""#;
    const EXITED: &str = r#""MESSAGE":"Exited","EXIT_CODE":"exited","EXIT_STATUS":"3""#;

    fn read(oldest_first: &[(i64, &str)], began_s: i64) -> Excerpt {
        let line =
            |(s, fields): &(i64, &str)| format!("{{\"__REALTIME_TIMESTAMP\":\"{s}000000\",{fields}}}\n");
        excerpt(&oldest_first.iter().rev().map(line).collect::<String>(), began_s)
    }

    #[test]
    fn the_recovery_does_not_hide_the_exit() {
        let found = read(&[(1, STARTED), (8, r#""MESSAGE":"no file""#), (9, EXITED), (10, STARTED)], 10);
        assert_eq!(found.exit.as_deref(), Some("exited with status 3"));
        assert_eq!(found.lines, ["Started", "no file", "Exited", "Started"]);
    }

    #[test]
    fn the_exit_of_an_earlier_run_is_not_reported() {
        let found = read(&[(1, EXITED), (2, STARTED), (3, r#""MESSAGE":[255]"#), (4, "damaged")], 10);
        assert_eq!(found, Excerpt { exit: None, lines: vec!["Started".to_owned()] });
    }
}
