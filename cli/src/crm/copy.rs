//! `crm cluster copy` through pcsd. It asks nothing and overwrites any file, as scp does.

use super::pcsd;
use crate::client::Live;
use rhapsody_reports::task::TaskFinish;
use rhapsody_requests::copy::CopyFiles;
use rhapsody_requests::{CLUSTER_COPY, CLUSTER_COPY_PLAN};
use std::time::Duration;

/// It covers pcsd's own limits for all steps.
const TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// Returns the nodes that have the file then. There are none if pcsd cannot do what scp would.
pub fn through_pcsd(path: &str, nodes: &[String]) -> Result<Vec<String>, String> {
    let mut request = CopyFiles::default();
    (request.paths, request.to) = (vec![path.to_owned()], nodes.to_vec());
    request.force_flags = vec!["FORCE", "SKIP_OFFLINE_NODES"].into();
    // scp follows links, on both sides.
    let Some(live) = Live::local().ok().filter(|_| !std::path::Path::new(path).is_symlink()) else {
        return Ok(Vec::new());
    };
    let Ok(task) = live.run_for(CLUSTER_COPY_PLAN, &request, TIMEOUT) else { return Ok(Vec::new()) };
    if task.task_finish_type != TaskFinish::Success {
        // scp would write into the file under its program.
        if let Some(open) = task.reports.iter().find(|it| it.message.payload.contains_key("open_for_writing"))
        {
            return Err(open.message.message.clone());
        }
        if let Some(error) = task.reports.iter().find(|report| report.is_error()) {
            rhapsody_crm::say::info(format!("using ssh, because pcsd refuses: {}", error.message.message));
        }
        return Ok(Vec::new());
    }
    let plan = CLUSTER_COPY_PLAN.answer(task.result)?;
    if plan.changes.iter().any(|change| change.before == "link") {
        return Ok(Vec::new());
    }
    let copied = pcsd::run(&live, CLUSTER_COPY, &request, TIMEOUT)?;
    Ok(nodes.iter().filter(|node| !copied.away.contains(node)).cloned().collect())
}
