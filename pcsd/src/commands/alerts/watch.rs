//! The duty that inspects the alert programs, and sends the summaries from the DC.

use super::outbox::Outbox;
use super::programs;
use super::services::Services;
use super::summaries::{ReadinessVerdict, Summaries};
use crate::app::App;
use crate::detectors::probes;
use crate::detectors::warnings::fence_loops;
use crate::duties::{Next, Work, observer};
use crate::local::cluster_files;
use crate::run::events::Hub;
use rhapsody_agents_run::alerts::Target;
use rhapsody_cib::Cib;
use rhapsody_engine::{VersionKey, node_state};
use rhapsody_host::now_ms;
use rhapsody_procedures::records;
use rhapsody_readiness::{Scope, text};
use std::sync::Arc;
use std::time::{Duration, Instant};

const TICK: Duration = Duration::from_secs(2);
const READINESS_INTERVAL: Duration = Duration::from_secs(8);
/// After it has read the state of the services, the duty leaves it for this many times as long as that took.
const REST_FACTOR: u32 = 20;
/// The time between inspections of an unchanged configuration. It is shorter while a program cannot be executed.
const INSPECTION_INTERVAL: Duration = Duration::from_secs(60);
const INSPECTION_INTERVAL_WITH_PROBLEMS: Duration = Duration::from_secs(10);

#[derive(Default)]
pub struct SendAlerts {
    /// `None` at first, and after the engine has failed to respond.
    last_inspection: Option<Inspection>,
    /// Present while a built-in alert program is configured.
    summaries: Option<Summaries>,
    /// When to check the readiness next.
    readiness_due: Option<Instant>,
    /// The state of the CIB from which `summaries` has its services.
    observed: Option<VersionKey>,
    observation_due: Option<Instant>,
    outbox: Outbox,
}

/// The last inspection of the alert programs.
struct Inspection {
    /// The `admin_epoch` and `epoch` of the configuration.
    epochs: (u64, u64),
    /// When to repeat the inspection even if the configuration is unchanged.
    repeat_at: Option<Instant>,
}

impl Work for SendAlerts {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        let Some(version) = observer::version(app).await else {
            self.last_inspection = None;
            // Keep the summaries while the engine is merely slow to respond, so that no failover is missed.
            self.summaries.take_if(|_| !app.engine().is_running());
            return if self.summaries.is_some() { Next::after(TICK) } else { Next::WHEN_WOKEN };
        };
        let error = self.tick(app, version).await.err();
        let next = match self.last_inspection.as_ref().and_then(|last| last.repeat_at) {
            // The summaries have several deadlines, which a tick checks without the engine.
            _ if self.summaries.is_some() || error.is_some() => Next::after(TICK),
            Some(time) => Next::after(time - Instant::now()),
            None => Next::WHEN_WOKEN,
        };
        next.resting(TICK).with_error(error)
    }
}

impl SendAlerts {
    async fn tick(&mut self, app: &Arc<App>, version: VersionKey) -> Result<(), String> {
        let (epochs, mut loops) = (observer::epochs(version), None);
        if self.is_inspection_due(epochs) {
            // The alert may have been configured during the last rest, and a failover may have begun since.
            let since_ms = now_ms().saturating_sub(TICK.as_millis() as u64);
            let text = observer::text(app, version).await?;
            let view = if mentions_alerts(&text) { Some(observer::parse(app, text).await?) } else { None };
            let cib = view.as_ref().map(|view| &view.cib);
            self.last_inspection = Some(inspect(app, cib, epochs).await);
            self.start_or_stop_summaries(app, cib, since_ms);
            if let Some((summaries, cib)) = self.summaries.as_mut().zip(cib) {
                summaries.handle_maintenance(records::overdue(cib), now_ms());
                loops = Some(fence_loops::notices(app, cib));
            }
        } else if self.summaries.is_some() && fence_loops::has_recent_loop(app) {
            loops = Some(fence_loops::notices(app, &observer::view(app, version).await?.cib));
        }
        // The queue has room for one message, so any other waits for the next tick.
        if !self
            .summaries
            .as_mut()
            .zip(loops)
            .is_some_and(|(summaries, loops)| summaries.handle_fence_loops(loops))
        {
            self.summarize(app, version).await;
        }
        self.send(app).await;
        Ok(())
    }

    /// Queues a message for a failover that is due. If none is about to be, it does so for an outage or a return, or else
    /// for a mirror or a change of readiness.
    async fn summarize(&mut self, app: &Arc<App>, version: VersionKey) {
        let Some(summaries) = &mut self.summaries else { return };
        let failovers = Hub::get(app).await.failovers();
        let pending = summaries.pending(&failovers);
        let due = pending.filter(|failover| summaries.is_due(failover, now_ms()));
        let has_news = |summaries: &Summaries| summaries.has_service_news(pending, now_ms());
        let began = Instant::now();
        let has_changed = Some(version) != self.observed;
        if due.is_some() || has_news(summaries) || (has_changed && Some(began) >= self.observation_due) {
            let Some(services) = current_services(app).await else { return };
            // The results of fencing are not in the CIB, so they come without a new version.
            self.observed = (!services.awaits_fencing).then_some(version);
            self.observation_due = Some(began + (began.elapsed() * REST_FACTOR).min(READINESS_INTERVAL));
            summaries.observe(services, now_ms());
        }
        if let Some(failover) = due {
            summaries.handle_failover(failover, current_verdict(app, version).await, now_ms());
        } else if has_news(summaries) {
            summaries.handle_services(current_verdict(app, version).await, now_ms());
        } else if pending.is_none() && Some(Instant::now()) >= self.readiness_due {
            self.readiness_due = Some(Instant::now() + READINESS_INTERVAL);
            let verdict = current_verdict(app, version).await;
            let sentences = summaries.mirrors.announce(&app.mirrors.diagnoses(), now_ms());
            if !sentences.is_empty() {
                summaries.handle_mirrors(sentences, verdict, now_ms());
            } else if let Some(verdict) = verdict {
                summaries.handle_readiness(verdict, now_ms());
            }
        }
    }

    /// Takes the next message that the rate limit allows. Only the DC sends it; the other nodes discard it.
    async fn send(&mut self, app: &Arc<App>) {
        if let Some(summaries) = self.summaries.as_mut().filter(|summaries| summaries.has_message(now_ms()))
            && let Some(cib) = current_cib(app).await
            && let Some(dc) = node_state::dc(&cib)
            && let Some(message) = summaries.next_message(now_ms())
            && dc == cluster_files::own_name(app)
        {
            // Other programs might act on an unknown kind of alert.
            let targets = programs::enabled_targets(&cib, None).into_iter().filter(Target::is_built_in);
            self.outbox.post(app, targets.collect(), &message);
        }
    }

    fn is_inspection_due(&self, epochs: (u64, u64)) -> bool {
        self.last_inspection.as_ref().is_none_or(|last| {
            last.epochs != epochs || last.repeat_at.is_some_and(|time| Instant::now() >= time)
        })
    }

    /// Keeps summaries only while a built-in alert program is configured. New ones cover the failovers from `since_ms`
    /// on.
    fn start_or_stop_summaries(&mut self, app: &App, cib: Option<&Cib>, since_ms: u64) {
        if !cib.is_some_and(|cib| programs::enabled_targets(cib, None).iter().any(Target::is_built_in)) {
            self.summaries = None;
        } else if self.summaries.is_none() {
            let cluster = cluster_files::cluster_name(app).unwrap_or_default();
            self.summaries = Some(Summaries::new(cluster, since_ms));
            self.observed = None;
        }
    }
}

/// Whether the CIB has an alert, or a node attribute about one. Other CIBs need not be parsed.
fn mentions_alerts(xml: &str) -> bool {
    xml.contains("<alert ") || xml.contains("#alert-")
}

/// Inspects the programs, and decides when to do so again. `cib` is `None` if it has no alerts.
async fn inspect(app: &App, cib: Option<&Cib>, epochs: (u64, u64)) -> Inspection {
    let interval = match cib {
        Some(cib) => {
            let has_problems = programs::inspect(app, cib).await;
            Some(if has_problems { INSPECTION_INTERVAL_WITH_PROBLEMS } else { INSPECTION_INTERVAL })
        }
        // Without alerts there is nothing to inspect until the epochs change.
        None => None,
    };
    Inspection { epochs, repeat_at: interval.map(|interval| Instant::now() + interval) }
}

async fn parse(text: Arc<str>) -> Option<Cib> {
    tokio::task::spawn_blocking(move || Cib::parse(&text).ok()).await.ok()?
}

pub(super) async fn current_cib(app: &App) -> Option<Cib> {
    parse(app.engine().snapshot().await.ok()?.cib).await
}

/// `None` without a DC. Only the DC sends messages, so one that is due during an election would be lost.
async fn current_services(app: &App) -> Option<Services> {
    let cib = current_cib(app).await.filter(|cib| node_state::dc(cib).is_some())?;
    let fencing = app.engine().fence_history().await.unwrap_or_default();
    let here = cluster_files::own_name(app);
    tokio::task::spawn_blocking(move || Services::read(cib, &fencing, &here, now_ms())).await.ok()
}

async fn current_verdict(app: &App, version: VersionKey) -> Option<ReadinessVerdict> {
    let readiness = match app.readiness.at(version) {
        Some(cached) => cached,
        None => probes::latest(app, Scope::All).await?,
    };
    Some(ReadinessVerdict { is_ready: readiness.ready, text: text::conclusion(&readiness) })
}
