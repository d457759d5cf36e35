//! The task that inspects the alert programs, and sends the summaries from the DC.

use super::programs::{self, is_ours};
use super::summaries::{ReadinessVerdict, Summaries};
use crate::app::App;
use crate::cluster_files;
use crate::commands::readiness;
use crate::http::v1::events::Hub;
use rhapsody_cib::Cib;
use rhapsody_engine::node_state;
use rhapsody_readiness::{Scope, text};
use std::sync::Arc;
use std::time::{Duration, Instant};

const TICK: Duration = Duration::from_secs(2);
const READINESS_INTERVAL: Duration = Duration::from_secs(8);
/// The time between inspections of an unchanged configuration. It is shorter while a program cannot be executed.
const INSPECTION_INTERVAL: Duration = Duration::from_secs(60);
const INSPECTION_INTERVAL_WITH_PROBLEMS: Duration = Duration::from_secs(10);

fn now_ms() -> u64 {
    std::time::UNIX_EPOCH.elapsed().unwrap_or_default().as_millis() as u64
}

pub async fn run(app: Arc<App>) {
    let (mut inspected_version, mut inspection_due, mut readiness_due) = (None, None, Instant::now());
    let mut summaries: Option<Summaries> = None;
    loop {
        // A failover may begin between a change of the configuration and the tick that finds it.
        let tick_start_ms = now_ms();
        tokio::time::sleep(TICK).await;
        let Ok(key) = app.engine().version().await else {
            inspected_version = None;
            summaries = summaries.filter(|_| app.engine().is_running());
            continue;
        };
        let configuration = Some(key.map(|(admin_epoch, epoch, ..)| (admin_epoch, epoch)));
        if configuration != inspected_version || inspection_due.is_some_and(|due| Instant::now() >= due) {
            let Ok(snapshot) = app.engine().snapshot().await else { continue };
            let concerns_alerts = snapshot.cib.contains("<alert ") || snapshot.cib.contains("#alert-");
            let cib = if concerns_alerts { parse(snapshot.cib).await } else { None };
            let interval = match &cib {
                Some(cib) if programs::inspect(&app, cib).await => Some(INSPECTION_INTERVAL_WITH_PROBLEMS),
                None if key.is_some() => None,
                _ => Some(INSPECTION_INTERVAL),
            };
            (inspected_version, inspection_due) =
                (configuration, interval.map(|interval| Instant::now() + interval));
            let new_summaries =
                || Summaries::new(cluster_files::cluster_name(&app).unwrap_or_default(), tick_start_ms);
            let has_own_recipients =
                cib.is_some_and(|cib| programs::selected(&cib, None).iter().any(is_ours));
            summaries = has_own_recipients.then(|| summaries.unwrap_or_else(new_summaries));
        }
        if let Some(summaries) = &mut summaries {
            summarize(&app, summaries, &mut readiness_due).await;
        }
    }
}

async fn parse(text: Arc<str>) -> Option<Cib> {
    tokio::task::spawn_blocking(move || Cib::parse(&text).ok()).await.ok()?
}

async fn current(app: &App) -> Option<Cib> {
    parse(app.engine().snapshot().await.ok()?.cib).await
}

/// Whether there is a DC. Only the DC sends summaries, so one that is due during an election would be lost.
async fn has_dc(app: &App) -> bool {
    current(app).await.is_some_and(|cib| node_state::dc(&cib).is_some())
}

async fn current_verdict(app: &App) -> Option<ReadinessVerdict> {
    let readiness = readiness::latest(app, Scope::All).await?;
    Some(ReadinessVerdict { is_ready: readiness.ready, text: text::verdict(&readiness) })
}

/// Queues the message that is due. Only the DC sends it; the other nodes discard it.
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
        && let Some(cib) = current(app).await
        && node_state::dc(&cib) == Some(&cluster_files::own_name(app))
    {
        let targets = programs::selected(&cib, None).into_iter().filter(is_ours).collect();
        programs::send(app, &cib, targets, &message).await;
    }
}
