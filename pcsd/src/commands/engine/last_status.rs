//! Stops the old engine on this node, and records its last node attributes and tickets for the new engine.
//!
//! The switch has saved the CIB earlier, but attributes and tickets can change until the engine has stopped, and it
//! does not store them. So they are collected during the stop.

use super::state;
use crate::app::App;
use crate::local::cluster_files;
use anyhow::Context;
use rhapsody_cib::{Cib, secrets};
use rhapsody_engine::{TicketValues, migration, node_state};
use rhapsody_host::{Paths, files};
use rhapsody_reports::core::{Event, EventData};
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
    /// True if these values replace the saved ones, so that an attribute or ticket that is missing here was deleted.
    /// If false, they are only merged into the saved ones: the engine may have lost some in a restart or an earlier
    /// stop.
    pub is_complete: bool,
}

/// The file in which the status is saved, because the command may be killed after the engine has stopped.
pub fn path(paths: &Paths) -> PathBuf {
    paths.switch_last_status()
}

/// Stops the engine if it runs, and returns its last attributes and tickets. While it stops, they are collected from
/// both its events and its CIB.
pub async fn stop_engine(app: &App) -> anyhow::Result<LastStatus> {
    let engine = app.engine();
    let node = cluster_files::own_name(app);
    let mut last: LastStatus = state::read(&path(&app.paths))?.unwrap_or_default();
    let mut events = engine.subscribe(0).await.ok();
    let ran_throughout =
        engine.uptime().zip(state::age(&app.paths)).is_some_and(|(uptime, switch_age)| uptime > switch_age);
    last.merge_live_cib(app, &node, ran_throughout).await?;
    let follow = async {
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            while let Some(event) = events.as_mut().and_then(|events| events.try_recv().ok()) {
                last.merge_event(&event, &node);
            }
            // The engine erases the attributes of a node that leaves, so a CIB that is read during the stop must not
            // mark the status as complete.
            last.merge_live_cib(app, &node, false).await?;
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
        last.merge_event(&event, &node);
    }
    last.save(&app.paths)?;
    Ok(last)
}

impl LastStatus {
    /// Merges the live CIB's values and saves the result. Does nothing if the CIB cannot be read, which is normal once
    /// the engine has stopped.
    ///
    /// `ran_throughout` means that the engine has run since the switch began. The status is then marked as complete,
    /// provided that this node is online and no earlier attempt has begun to stop the engine.
    async fn merge_live_cib(&mut self, app: &App, node: &str, ran_throughout: bool) -> anyhow::Result<()> {
        let Ok(snapshot) = app.engine().snapshot().await else { return Ok(()) };
        let Ok(cib) = Cib::parse(&snapshot.cib) else { return Ok(()) };
        let state = cib.node_state(node);
        // If the file exists, an earlier attempt has begun to stop the engine, which then erases attributes.
        if ran_throughout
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
    fn merge_event(&mut self, event: &Event, node: &str) {
        match event.data() {
            // Events hide the values of secrets.
            EventData::Attribute { node: event_node, name, value: Some(value), .. }
                if event_node == node && !value.contains(secrets::HIDDEN) =>
            {
                self.attributes.insert(name, value);
            }
            EventData::Ticket { ticket, values } => {
                // An event without values means that the ticket was removed.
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
