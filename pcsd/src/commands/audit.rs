//! Audit records in the journal for every command that is not read-only. The core itself records changes of the
//! configuration.

use crate::app::App;
use crate::auth::User;
use std::sync::Arc;

pub struct Note {
    app: Arc<App>,
    user: String,
    command: String,
}

pub fn note(app: &Arc<App>, user: &User, command: &str) -> Note {
    Note { app: app.clone(), user: user.name.clone(), command: command.to_owned() }
}

impl Note {
    pub async fn write(self, done: bool) {
        let command = self.command;
        let text = if done { command } else { format!("{command}, which failed") };
        tracing::info!("{}: {text}", self.user);
        // There is no journal while the cluster is stopped. The log line above is then the only record.
        let _ = self.app.engine().audit(self.user, text).await;
    }
}
