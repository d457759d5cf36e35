//! Shortens the reports of a setup for a person. Only routine steps are left out.

use rhapsody_reports::Report;
use rhapsody_reports::report::Level;
use serde_json::Value;

/// Steps of every setup, whose result a later report has.
const ROUTINE: &[&str] = &[
    "CLUSTER_ENABLE_STARTED",
    "CLUSTER_START_STARTED",
    "FILES_DISTRIBUTION_STARTED",
    "FILES_REMOVE_FROM_NODES_STARTED",
    "FILE_DISTRIBUTION_SUCCESS",
    "WAIT_FOR_NODE_STARTUP_STARTED",
];

pub fn shorten(reports: Vec<Report>) -> Vec<Report> {
    let (mut kept, mut old_files) = (Vec::<Report>::new(), Value::Null);
    for mut report in reports {
        if report.severity.level != Level::Info {
            kept.push(report);
            continue;
        }
        let node = report.context.as_ref().map(|context| context.node.clone()).unwrap_or_default();
        let field = |name: &str| report.message.payload.get(name).cloned().unwrap_or_default();
        match report.message.code.as_str() {
            code if ROUTINE.contains(&code) => continue,
            "USING_DEFAULT_ADDRESS_FOR_HOST" if field("host_name") == field("address") => continue,
            "FILE_REMOVE_FROM_NODE_SUCCESS" if field("existed") == false => continue,
            "CLUSTER_DESTROY_STARTED" => {
                old_files = field("files");
                continue;
            }
            "CLUSTER_DESTROY_SUCCESS" => {
                report.message.message = match old_files[&node].as_array() {
                    Some(files) if files.is_empty() => continue,
                    Some(files) => format!(
                        "Removed the old {}",
                        Vec::from_iter(files.iter().filter_map(Value::as_str)).join(", ")
                    ),
                    // pcs's pcsd does not tell.
                    None => "Removed the files of an earlier cluster, if there were any".to_owned(),
                }
            }
            _ => {}
        }
        let same =
            kept.last_mut().filter(|last| last.severity == report.severity && last.message == report.message);
        match same.and_then(|last| last.context.as_mut()) {
            Some(context) if !node.is_empty() => context.node.extend([", ", &node]),
            _ => kept.push(report),
        }
    }
    kept
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_reports::messages;

    #[test]
    fn removals_and_warnings_stay() {
        let mut started = messages::cluster_destroy_started(&["n1"]);
        started
            .payload
            .insert("files".to_owned(), serde_json::json!({"n1": [], "n2": ["/key"], "n3": ["/key"]}));
        let mut reports = vec![Report::info(started)];
        reports.extend(
            ["n1", "n2", "n3", "n4"]
                .map(|node| Report::info(messages::cluster_destroy_success()).on_node(node)),
        );
        reports.extend(
            [Report::info, Report::warning].map(|level| level(messages::file_distribution_success("a"))),
        );
        let lines = Vec::from_iter(shorten(reports).iter().map(crate::output::reports::line));
        assert_eq!(
            lines,
            [
                "n2, n3: Removed the old /key",
                "n4: Removed the files of an earlier cluster, if there were any",
                "Warning: successful distribution of the file 'a'",
            ]
        );
    }
}
