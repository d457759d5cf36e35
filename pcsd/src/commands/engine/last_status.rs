//! Follows the attributes and tickets that the old engine accepts until it has stopped.

use super::state;
use crate::app::App;
use crate::cluster_files;
use anyhow::Context;
use rhapsody_api::core::{Event, EventData};
use rhapsody_cib::Cib;
use rhapsody_engine::{TicketValues, migration, node_state};
use rhapsody_host::{Paths, files};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The status that a node's old engine had when it stopped.
#[derive(Default, Serialize, Deserialize)]
pub struct LastStatus {
    /// This node's transient attributes.
    pub attributes: BTreeMap<String, String>,
    pub tickets: BTreeMap<String, TicketValues>,
    /// True if the engine has run since the switch began, so that anything missing here was deleted.
    pub is_complete: bool,
}

/// The file in which the status is saved, because the command may be killed after the engine has stopped.
pub fn path(paths: &Paths) -> PathBuf {
    paths.run().join("engine-switch-status.json")
}

/// Stops the engine if it runs, and returns its last attributes and tickets.
pub async fn stop_engine(app: &App) -> anyhow::Result<LastStatus> {
    let (engine, node) = (app.engine(), cluster_files::own_name(app));
    let mut last: LastStatus = state::read(&path(&app.paths))?.unwrap_or_default();
    let mut events = engine.subscribe(0).await.ok();
    let is_unbroken = engine.uptime().zip(state::age(&app.paths)).is_some_and(|(up, age)| up > age);
    last.read(app, &node, is_unbroken).await?;
    let follow = async {
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            while let Some(event) = events.as_mut().and_then(|events| events.try_recv().ok()) {
                last.apply(&event, &node);
            }
            // From here on a missing value does not count as deleted, because the engine erases the attributes of a
            // node that leaves.
            last.read(app, &node, false).await?;
        }
    };
    tokio::select! {
        stopped = engine.stop() => stopped?,
        failed = follow => return failed,
    }
    // Apply the updates that the engine accepted after the last read.
    while let Some(events) = &mut events
        && let Ok(Some(event)) = tokio::time::timeout(POLL_INTERVAL, events.recv()).await
    {
        last.apply(&event, &node);
    }
    last.save(&app.paths)?;
    Ok(last)
}

impl LastStatus {
    /// Merges the live CIB's values and saves the result. `is_unbroken` means that the engine has run since the switch
    /// began.
    async fn read(&mut self, app: &App, node: &str, is_unbroken: bool) -> anyhow::Result<()> {
        let Some(cib) =
            app.engine().snapshot().await.ok().and_then(|snapshot| Cib::parse(&snapshot.cib).ok())
        else {
            return Ok(());
        };
        let state = cib.node_state(node);
        if is_unbroken
            && !path(&app.paths).exists()
            && state.is_some_and(|state| node_state::is_online(&cib, state))
        {
            self.is_complete = true;
        }
        self.tickets.extend(migration::tickets(&cib));
        let attributes = state.into_iter().flat_map(|state| node_state::attributes(&cib, state));
        self.attributes.extend(attributes.map(|(name, value)| (name.to_owned(), value.to_owned())));
        self.save(&app.paths)
    }

    /// Merges the value that an event reports.
    fn apply(&mut self, event: &Event, node: &str) {
        match event.data() {
            // Events hide the values of secrets.
            EventData::Attribute { node: event_node, name, value: Some(value), .. }
                if event_node == node && !value.contains("****") =>
            {
                self.attributes.insert(name, value);
            }
            EventData::Ticket { ticket, values } => {
                let revoked = || [("granted".to_owned(), Some("false".to_owned()))].into();
                self.tickets.entry(ticket).or_default().extend(values.unwrap_or_else(revoked));
            }
            _ => {}
        }
    }

    fn save(&self, paths: &Paths) -> anyhow::Result<()> {
        let path = path(paths);
        files::write_volatile(&path, &serde_json::to_vec(self)?, 0o600)
            .with_context(|| format!("cannot write {}", path.display()))
    }
}
