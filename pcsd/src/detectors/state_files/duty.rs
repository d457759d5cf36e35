//! The duty that reads this node's files when they have changed, and swaps reports when any node's has.

use super::{Report, Swap, exchange, scan, scan_and_record};
use crate::app::App;
use crate::duties::{Next, Work};
use crate::local::site::kept;
use crate::local::stamps::Stamps;
use crate::replication::digests::{self, OF_FILES, OfNodes};
use crate::replication::{INTERVAL, Kind};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// This leaves time for the exchange that follows, so that all nodes know of a change within the [`INTERVAL`].
const LOOK_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Default)]
pub struct CheckFiles {
    stamps: Stamps,
    report: Report,
    /// The digests from before the last swap.
    digests: OfNodes,
    /// The time of that swap, and whether it has reached all nodes.
    last_swap: Option<(Instant, bool)>,
    /// Why the copies of the site's files are not up to date.
    copy_error: Option<String>,
}

impl Work for CheckFiles {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        app.audit_log.resume();
        let is_troubled = has_trouble(app);
        let is_swap_due = self.last_swap.is_none_or(|(at, is_complete)| {
            at.elapsed() >= INTERVAL
                && (is_troubled || !is_complete || !app.digests.of_nodes(OF_FILES).are_all_known())
        });
        let have_files_changed = self.stamps.have_changed(|| scan::inputs(app));
        if have_files_changed || self.copy_error.is_some() {
            self.copy_error = kept::renew_all(&app.paths).err().map(|error| format!("{error:#}"));
        }
        if have_files_changed
            || (is_troubled && is_swap_due)
            || self.report.store_errors != super::store_errors(app)
            || self.report.failing_duties != app.duties.failing()
        {
            self.report = scan_and_record(app);
            digests::publish(app, &self.report);
        }
        app.digests.confirm();
        let digests = app.digests.of_nodes(OF_FILES);
        if is_swap_due || digests.have_changed_since(&self.digests) {
            let is_complete =
                exchange(app, Swap { report: self.report.clone(), wants_new_report: false }).await;
            (self.digests, self.last_swap) = (digests, Some((Instant::now(), is_complete)));
        }
        Next::after(LOOK_INTERVAL).with_error(self.copy_error.clone())
    }
}

/// Whether a finding may come or go without a change of a file.
fn has_trouble(app: &App) -> bool {
    let known = app.state_files.known();
    !known.announced.is_empty()
        || !known.keys_differ_since.is_empty()
        || known.reports.values().any(|(report, _)| !report.failing_duties.is_empty())
        || Kind::ALL.into_iter().any(|kind| !app.replication.lagging(kind).is_empty())
}
