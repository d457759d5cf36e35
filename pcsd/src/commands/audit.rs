//! Who did what, for the journal: every command that does more than ask. What becomes of the
//! configuration the core writes down itself.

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
        // Where no cluster runs there is no journal either, and the log has it.
        let _ = self.app.engine().audit(self.user, text).await;
    }
}
