//! Audit records in the journal for every command that is not read-only. The core itself records changes of the
//! configuration.

use crate::app::App;
use crate::auth::User;
use std::sync::Arc;

/// The audit record of a running command, to be written when its result is known.
pub struct PendingRecord {
    app: Arc<App>,
    user: String,
    command: String,
}

pub fn begin(app: &Arc<App>, user: &User, command: &str) -> PendingRecord {
    PendingRecord { app: app.clone(), user: user.name.clone(), command: command.to_owned() }
}

impl PendingRecord {
    /// Writes the record to pcsd's log and to the journal.
    pub async fn write(self, succeeded: bool) {
        let command = self.command;
        let text = if succeeded { command } else { format!("{command}, which failed") };
        tracing::info!("{}: {text}", self.user);
        // There is no journal while the cluster is stopped. The log line above is then the only record.
        let _ = self.app.engine().audit(self.user, text).await;
    }
}
