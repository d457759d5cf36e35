//! The task that inspects the alert programs, and sends the summaries from the DC.

use super::programs::{self, is_built_in};
use super::summaries::{ReadinessVerdict, Summaries};
use crate::app::App;
use crate::cluster_files;
use crate::commands::readiness;
use crate::commands::rolling::records;
use crate::http::v1::events::Hub;
use rhapsody_cib::Cib;
use rhapsody_engine::{VersionKey, node_state};
use rhapsody_readiness::{Scope, text};
use std::sync::Arc;
use std::time::{Duration, Instant};

const TICK: Duration = Duration::from_secs(2);
const READINESS_INTERVAL: Duration = Duration::from_secs(8);
/// The time between inspections of an unchanged configuration. It is shorter while a program cannot be executed.
const INSPECTION_INTERVAL: Duration = Duration::from_secs(60);
const INSPECTION_INTERVAL_WITH_PROBLEMS: Duration = Duration::from_secs(10);

pub async fn run(app: Arc<App>) {
    let mut watch = Watch { last_inspection: None, summaries: None, readiness_due: Instant::now() };
    loop {
        // Take the time before the sleep. If an alert is configured during the sleep, its summaries then cover a
        // failover that begins before the tick notices the alert.
        let tick_start_ms = now_ms();
        tokio::time::sleep(TICK).await;
        watch.tick(&app, tick_start_ms).await;
    }
}

struct Watch {
    /// `None` at first, and after the engine has failed to respond.
    last_inspection: Option<Inspection>,
    /// Present while a built-in alert program is configured.
    summaries: Option<Summaries>,
    /// When to check the readiness next.
    readiness_due: Instant,
}

/// The version of the configuration. Unlike that of the whole CIB, it does not change with the status.
#[derive(Clone, Copy, PartialEq)]
struct Epochs {
    admin_epoch: u64,
    epoch: u64,
}

/// The last inspection of the alert programs.
struct Inspection {
    /// The `admin_epoch` and `epoch` of the configuration, if the engine reports them.
    epochs: Option<Epochs>,
    /// When to repeat the inspection even if the configuration is unchanged.
    repeat_at: Option<Instant>,
}

impl Watch {
    async fn tick(&mut self, app: &Arc<App>, tick_start_ms: u64) {
        let Ok(version) = app.engine().version().await else {
            self.last_inspection = None;
            // Keep the summaries while the engine is merely slow to respond, so that no failover is missed.
            self.summaries.take_if(|_| !app.engine().is_running());
            return;
        };
        let epochs = version.map(configuration_epochs);
        if self.is_inspection_due(epochs) {
            let Ok(snapshot) = app.engine().snapshot().await else { return };
            let cib = if mentions_alerts(&snapshot.cib) { parse(snapshot.cib).await } else { None };
            self.last_inspection = Some(inspect(app, cib.as_ref(), epochs).await);
            self.start_or_stop_summaries(app, cib.as_ref(), tick_start_ms);
            if let Some((summaries, cib)) = self.summaries.as_mut().zip(cib) {
                summaries.handle_maintenance(records::overdue(&cib));
            }
        }
        if let Some(summaries) = &mut self.summaries {
            summarize(app, summaries, &mut self.readiness_due).await;
        }
    }

    fn is_inspection_due(&self, epochs: Option<Epochs>) -> bool {
        self.last_inspection.as_ref().is_none_or(|last| {
            last.epochs != epochs || last.repeat_at.is_some_and(|time| Instant::now() >= time)
        })
    }

    /// Keeps summaries only while a built-in alert program is configured. New ones cover the failovers from `since_ms`
    /// on.
    fn start_or_stop_summaries(&mut self, app: &App, cib: Option<&Cib>, since_ms: u64) {
        if !cib.is_some_and(|cib| programs::enabled_targets(cib, None).iter().any(is_built_in)) {
            self.summaries = None;
        } else if self.summaries.is_none() {
            let cluster = cluster_files::cluster_name(app).unwrap_or_default();
            self.summaries = Some(Summaries::new(cluster, since_ms));
        }
    }
}

fn configuration_epochs((admin_epoch, epoch, ..): VersionKey) -> Epochs {
    Epochs { admin_epoch, epoch }
}

/// Whether the CIB has an alert, or a node attribute about one. Other CIBs need not be parsed.
fn mentions_alerts(xml: &str) -> bool {
    xml.contains("<alert ") || xml.contains("#alert-")
}

/// Inspects the programs, and decides when to do so again. `cib` is `None` if it has no alerts or cannot be parsed.
async fn inspect(app: &App, cib: Option<&Cib>, epochs: Option<Epochs>) -> Inspection {
    let interval = match cib {
        Some(cib) => {
            let has_problems = programs::inspect(app, cib).await;
            Some(if has_problems { INSPECTION_INTERVAL_WITH_PROBLEMS } else { INSPECTION_INTERVAL })
        }
        // Without alerts there is nothing to inspect until the epochs change.
        None if epochs.is_some() => None,
        None => Some(INSPECTION_INTERVAL),
    };
    Inspection { epochs, repeat_at: interval.map(|interval| Instant::now() + interval) }
}

fn now_ms() -> u64 {
    std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}

async fn parse(text: Arc<str>) -> Option<Cib> {
    tokio::task::spawn_blocking(move || Cib::parse(&text).ok()).await.ok()?
}

async fn current_cib(app: &App) -> Option<Cib> {
    parse(app.engine().snapshot().await.ok()?.cib).await
}

/// Whether there is a DC. Only the DC sends summaries, so one that is due during an election would be lost.
async fn has_dc(app: &App) -> bool {
    current_cib(app).await.is_some_and(|cib| node_state::dc(&cib).is_some())
}

async fn current_verdict(app: &App) -> Option<ReadinessVerdict> {
    let readiness = readiness::latest(app, Scope::All).await?;
    Some(ReadinessVerdict { is_ready: readiness.ready, text: text::verdict(&readiness) })
}

/// Queues a message for a failover that is due or, if none is pending, for a change of readiness. Then takes the next
/// message that the rate limit allows. Only the DC sends it; the other nodes discard it.
async fn summarize(app: &Arc<App>, summaries: &mut Summaries, readiness_due: &mut Instant) {
    let failovers = Hub::get(app).await.failovers();
    match summaries.pending(&failovers) {
        Some(failover) if summaries.is_due(failover, now_ms()) && has_dc(app).await => {
            summaries.handle_failover(failover, current_verdict(app).await);
        }
        None if Instant::now() >= *readiness_due => {
            *readiness_due = Instant::now() + READINESS_INTERVAL;
            if let Some(verdict) = current_verdict(app).await {
                summaries.handle_readiness(verdict, now_ms());
            }
        }
        _ => {}
    }
    if let Some(message) = summaries.next_message(now_ms())
        && let Some(cib) = current_cib(app).await
        && node_state::dc(&cib) == Some(&cluster_files::own_name(app))
    {
        let targets = programs::enabled_targets(&cib, None).into_iter().filter(is_built_in).collect();
        programs::send(app, &cib, targets, &message).await;
    }
}
