//! Who did what, for the journal: every command that does more than ask. What becomes of the
//! configuration the core writes down itself.

use crate::app::App;
use crate::auth::User;
use crate::permissions::{Access, Permission};
use std::sync::Arc;

pub struct Note {
    app: Arc<App>,
    user: String,
    /// Nothing for a question.
    command: Option<String>,
}

pub fn note(app: &Arc<App>, user: &User, command: &str, access: Access) -> Note {
    let is_question = access == Access::Needs(Permission::Read);
    let command = (!is_question).then(|| command.to_owned());
    Note { app: app.clone(), user: user.name.clone(), command }
}

impl Note {
    pub async fn write(self, done: bool) {
        let Some(command) = self.command else { return };
        let text = if done { command } else { format!("{command}, which failed") };
        tracing::info!("{}: {text}", self.user);
        // Where no cluster runs there is no journal either, and the log has it.
        let _ = self.app.engine().audit(self.user, text).await;
    }
}
