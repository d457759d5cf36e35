//! Delivers messages in the background. Each recipient has its own queue, so that it gets them in order, and delays
//! nobody else while it is unreachable. The queues are in memory, and end with pcsd.

use super::programs::{self, Message};
use super::watch::current_cib;
use crate::app::App;
use rhapsody_agents_run::alerts::{Retries, Target};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::mpsc::{self, UnboundedReceiver, UnboundedSender};

/// The queues by the id of their target. The rate limit of the messages bounds their length.
#[derive(Default)]
pub struct Outbox(BTreeMap<String, UnboundedSender<Letter>>);

struct Letter {
    target: Target,
    message: Message,
    posted: Instant,
}

impl Outbox {
    pub fn post(&mut self, app: &Arc<App>, targets: Vec<Target>, message: &Message) {
        self.0.retain(|id, queue| !queue.is_closed() && targets.iter().any(|target| target.id == *id));
        for target in targets {
            let queue = self.0.entry(target.id.clone()).or_insert_with(|| {
                let (sender, letters) = mpsc::unbounded_channel();
                app.duties.spawn(crate::duties::Id::SendAlerts, deliver_all(app.clone(), letters));
                sender
            });
            let _ = queue.send(Letter { target, message: message.clone(), posted: Instant::now() });
        }
    }
}

async fn deliver_all(app: Arc<App>, mut letters: UnboundedReceiver<Letter>) {
    while let Some(letter) = letters.recv().await {
        deliver(&app, letter).await;
    }
}

/// Each attempt uses the recipient's current settings, or its last ones while the cluster is stopped on this node.
async fn deliver(app: &App, Letter { mut target, message, posted }: Letter) {
    let mut retries = Retries::default();
    let age_ms = || posted.elapsed().as_millis() as u64;
    loop {
        let cib = current_cib(app).await;
        if let Some(cib) = &cib {
            let mut current = programs::enabled_targets(cib, None).into_iter().filter(Target::is_built_in);
            let Some(current) = current.find(|current| current.id == target.id) else { return };
            target = current;
        }
        let Some(attempt) = programs::run(app, &target, &message).await else { return };
        if let Some(cib) = &cib {
            programs::publish_result(app, cib, &target, &attempt).await;
        }
        let Some(delay_ms) = retries.next_delay_ms(&target, &attempt, age_ms()) else { return };
        tokio::time::sleep(Duration::from_millis(delay_ms)).await;
    }
}
