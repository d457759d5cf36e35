//! Makes each damaged file, each ignored setting, and each change that a node could not store, a finding on all nodes.
//!
//! Every node checks its own files, and swaps the result with the others. The result travels in both the request and the
//! response, because a node with damaged credentials can often use only one direction.

mod duty;
pub mod scan;

pub use duty::CheckFiles;

use crate::app::App;
use crate::auth::User;
use crate::commands::calls::{CLUSTER_CHECK_FILES, Json};
use crate::local::cluster_files;
use crate::local::site::{self, notices};
use crate::peers;
use crate::replication;
use crate::run::{Ctx, Done};
use rhapsody_cib::Cib;
use rhapsody_engine::EngineKind;
use rhapsody_reports::conditions::{Condition, Kind, by_value};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// The report of a node that has been silent for this long is dropped.
const REPORT_AGE_MAX: Duration = Duration::from_secs(35);
/// Keys may differ for this long, while a new one is distributed and the reports catch up.
const KEY_CHANGE_TIME: Duration = Duration::from_secs(15);

/// The state of one node's files.
#[derive(Clone, Default, PartialEq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct Report {
    node: String,
    damaged: Vec<scan::Problem>,
    /// Why the node could not store a change, by the kind of records.
    store_errors: BTreeMap<String, String>,
    /// The fingerprint of each key, by its path. A key has no structure that would show damage.
    keys: BTreeMap<String, String>,
    /// The duties that keep failing, with their reasons.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    failing_duties: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    ignored: Vec<site::Ignored>,
}

/// The request of one node to another.
#[derive(Serialize, Deserialize)]
pub struct Swap {
    report: Report,
    /// The recipient checks its files first. Otherwise it responds with its last report.
    wants_new_report: bool,
}

#[derive(Default)]
pub struct StateFiles {
    known: Mutex<Known>,
    scanner: Mutex<scan::Scanner>,
}

#[derive(Default)]
struct Known {
    /// Each node's last report, with the time of its arrival.
    reports: BTreeMap<String, (Report, Instant)>,
    /// Since when the nodes have had different keys, by the path.
    keys_differ_since: BTreeMap<String, Instant>,
    /// The findings that the cached result of `cluster check` has.
    announced: Vec<Condition>,
}

impl Known {
    /// The keys that differ, each with the groups of nodes that have the same.
    fn differing_keys(&self) -> BTreeMap<&String, Vec<String>> {
        let mut keys: BTreeMap<&String, BTreeMap<&String, Vec<&str>>> = BTreeMap::new();
        for (node, (report, _)) in &self.reports {
            for (path, fingerprint) in &report.keys {
                keys.entry(path).or_default().entry(fingerprint).or_default().push(node);
            }
        }
        keys.retain(|_, groups| groups.len() > 1);
        keys.into_iter()
            .map(|(path, groups)| (path, groups.values().map(|nodes| nodes.join(", ")).collect()))
            .collect()
    }
}

impl StateFiles {
    fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether any node has a damaged file.
    pub fn has_damage(&self) -> bool {
        self.known().reports.values().any(|(report, _)| !report.damaged.is_empty())
    }
}

/// Checks this node's files, and swaps reports with the other nodes.
pub async fn refresh(app: &Arc<App>, wants_new_report: bool) {
    exchange(app, Swap { report: check_own_files(app).await, wants_new_report }).await;
}

/// Returns whether all nodes have responded.
async fn exchange(app: &Arc<App>, swap: Swap) -> bool {
    let (nodes, user) = (cluster_files::other_names(app), User::superuser());
    let responses =
        peers::call_all(app, &nodes, CLUSTER_CHECK_FILES, &swap.into(), &user, peers::STATUS_TIMEOUT).await;
    let is_complete = responses.iter().all(|(_, response)| response.is_ok());
    let reports = responses.into_iter().filter_map(|(node, it)| Some(Report { node, ..it.ok()?.json }));
    update(app, reports.collect());
    is_complete
}

/// Handles another node's report, and returns this node's.
pub async fn swap(ctx: &Ctx, Json { json: swap }: Json<Swap>) -> Done<Json<Report>> {
    update(&ctx.app, vec![swap.report]);
    let here = cluster_files::own_name(&ctx.app);
    let last = ctx.app.state_files.known().reports.get(&here).map(|(report, _)| report.clone());
    let own = match last.filter(|_| !swap.wants_new_report) {
        Some(report) => report,
        None => check_own_files(&ctx.app).await,
    };
    Ok(Report { failing_duties: ctx.app.duties.failing(), ..own }.into())
}

async fn check_own_files(app: &Arc<App>) -> Report {
    let app = app.clone();
    tokio::task::spawn_blocking(move || scan_and_record(&app)).await.unwrap_or_default()
}

fn scan_and_record(app: &App) -> Report {
    // The result is recorded under this lock, so that an older one never replaces it.
    let mut scanner = app.state_files.scanner.lock().unwrap_or_else(PoisonError::into_inner);
    let mut report = Report {
        node: cluster_files::own_name(app),
        failing_duties: app.duties.failing(),
        ..Report::default()
    };
    if app.paths.corosync_conf().exists() {
        (report.damaged, report.keys) = scanner.scan(app);
        report.ignored = ignored_here(app);
        report.store_errors = store_errors(app);
    }
    update(app, vec![report.clone()]);
    report
}

fn store_errors(app: &App) -> BTreeMap<String, String> {
    let mut errors = app.replication.store_errors();
    errors.extend(app.audit_log.problem().map(|reason| ("audit log".to_owned(), reason)));
    errors
}

/// Records new reports. Those of hosts that are no members are dropped.
fn update(app: &App, reports: Vec<Report>) {
    let (here, members) = (cluster_files::own_name(app), cluster_files::node_names(app));
    let mut known = app.state_files.known();
    for report in reports {
        let old = known.reports.get(&report.node).map(|(old, _)| old.damaged.as_slice()).unwrap_or_default();
        for problem in report.damaged.iter().filter(|problem| !old.contains(problem)) {
            replication::Kind::ALL.into_iter().for_each(|kind| replication::wake(app, kind));
            if report.node == here {
                tracing::error!("{} is damaged: {}", problem.path, problem.reason);
            }
        }
        if known.reports.get(&report.node).map(|(old, _)| old.ignored.as_slice()).unwrap_or_default()
            != report.ignored
        {
            app.readiness.clear_prediction();
        }
        known.reports.insert(report.node.clone(), (report, Instant::now()));
    }
    known.reports.retain(|node, (_, time)| {
        *node == here
            || (members.contains(node) && (time.elapsed() < REPORT_AGE_MAX || app.digests.is_following(node)))
    });
    let since = |path: &String| {
        (path.clone(), known.keys_differ_since.get(path).copied().unwrap_or_else(Instant::now))
    };
    known.keys_differ_since = known.differing_keys().into_keys().map(since).collect();
    let findings = findings_of(app, &known);
    if findings != known.announced {
        known.announced = findings;
        app.readiness.clear_prediction();
    }
}

/// The findings for `cluster check`.
pub fn findings(app: &App) -> Vec<Condition> {
    let of_files = findings_of(app, &app.state_files.known());
    [of_files, ignored(app).iter().map(notices::condition).collect()].concat()
}

fn ignored_here(app: &App) -> Vec<site::Ignored> {
    let is_pacemaker = app.engine().capabilities().external_daemons;
    site::ignored(&app.paths, if is_pacemaker { EngineKind::Pacemaker } else { EngineKind::Embedded })
}

/// This node's settings are read again, so that the status follows an edit at once.
fn ignored(app: &App) -> notices::OfNodes {
    let by_node = of_each_node(app, ignored_here(app), |report| report.ignored.clone());
    by_value(
        by_node.into_iter().flat_map(|(node, items)| items.into_iter().map(move |it| (node.clone(), it))),
    )
}

/// A part of each node's last report, with `own` for this node.
fn of_each_node<T>(app: &App, own: T, part: fn(&Report) -> T) -> BTreeMap<String, T> {
    let (here, known) = (cluster_files::own_name(app), app.state_files.known());
    known
        .reports
        .iter()
        .map(|(node, (report, _))| (node.clone(), part(report)))
        .chain([(here, own)])
        .collect()
}

fn findings_of(app: &App, known: &Known) -> Vec<Condition> {
    let mut findings = Vec::new();
    let mut unstored = BTreeMap::new();
    for kind in replication::Kind::ALL {
        for (node, reason) in app.replication.lagging(kind) {
            unstored.insert((node, kind.name().to_owned()), reason);
        }
    }
    for (node, (report, _)) in &known.reports {
        for scan::Problem { path, reason, fix, prevents_start } in &report.damaged {
            let text = format!("{path} on {node} is damaged: {reason}");
            // The fix is for that node, so it stays as it is for every reader.
            findings.push(Kind::FileDamaged.says(text).item(path).on(node).fix(fix).error(*prevents_start));
        }
        unstored.extend(
            report.store_errors.iter().map(|(kind, reason)| ((node.clone(), kind.clone()), reason.clone())),
        );
    }
    for ((node, kind), reason) in unstored {
        let text = format!("{node} has not stored the last change of the {kind}: {reason}");
        let found = Kind::ChangeNotStored.says(text).item(kind.to_lowercase().replace(' ', "-")).on(node);
        findings.push(found.fix("correct that; the node then catches up by itself"));
    }
    for (path, mut groups) in known.differing_keys() {
        if known.keys_differ_since.get(path).is_some_and(|since| since.elapsed() > KEY_CHANGE_TIME) {
            groups.sort();
            let text = format!("{path} differs between {}", groups.join(" and "));
            findings
                .push(Kind::KeyDiffers.says(text).item(path).fix("copy the key that is in use to all nodes"));
        }
    }
    findings
}

/// The same as warnings of the status, and one for each duty that keeps failing on any node.
pub fn warnings(app: &App, cib: &Cib) -> Vec<Condition> {
    // The duty that renews this node's report may be among them.
    let failing = of_each_node(app, app.duties.failing(), |report| report.failing_duties.clone());
    let mut warnings = findings_of(app, &app.state_files.known());
    warnings.extend(crate::local::corosync::lost_conf(&app.paths).map(|text| Kind::FileDamaged.says(text)));
    warnings.extend(notices::warnings(&ignored(app), cib));
    for (node, duties) in failing {
        for (name, reason) in duties {
            let text = format!("The duty {name} of rhapsody-pcsd keeps failing on {node}: {reason}");
            warnings.push(Kind::DutyFailing.says(text).on(&node));
        }
    }
    warnings
}
