//! What a command has changed for the moment only, it owes to take back. That is written down first: the
//! command may be ended, and so may this daemon (an upgrade, a power cut); then the next one does it. While
//! this node is no member, the coordinator of our own engine does not wait for that.

use super::{Step, Trial, attempt, change};
use crate::app::App;
use crate::auth::User;
use crate::cluster_files::own_name;
use crate::commands::live::{ATTEMPTS_MAX, apply};
use crate::commands::{Ctx, Sink, Stop};
use rhapsody_api::task::CommandOptions;
use rhapsody_host::{files, unix_seconds};
use rhapsody_ops::ids;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Where there is no quorum it is tried again so often, and so long. By then somebody has looked.
const AGAIN: Duration = Duration::from_secs(2);
const TRIES: u32 = 300;

#[must_use]
pub struct Owed {
    app: Arc<App>,
    path: PathBuf,
    note: Step,
    is_open: bool,
}

impl Owed {
    /// Runs an operation that makes the constraint `id`.
    pub(super) async fn by(ctx: &Ctx, step: &Step, id: &str) -> Result<Owed, Stop> {
        for n in 1..=ATTEMPTS_MAX {
            if let Some(owed) = Owed::constraint(ctx, attempt(ctx, step).await?, id, n < ATTEMPTS_MAX).await?
            {
                return Ok(owed);
            }
        }
        Err(Stop)
    }

    /// Applies a change that makes the constraint `id`; `None` if another change was first and `again` is allowed.
    /// The constraint gets a name of its own: under the usual one an operator may ban the same for good before this
    /// is taken back, or have done so.
    pub(super) async fn constraint(
        ctx: &Ctx,
        trial: Trial,
        id: &str,
        again: bool,
    ) -> Result<Option<Owed>, Stop> {
        let Trial { old, mut new, .. } = trial;
        let own = rhapsody_cib::ids::for_now(id, old.version().epoch, &own_name(&ctx.app));
        if let Some(made) = ids::find(&new, id) {
            new.set_attr(made, "id", &own);
        }
        if let Some((section, before)) = new.constraints().zip(ids::find(&old, id)) {
            new.copy_from(section, usize::MAX, &old, before);
        }
        let owed = Owed::note(ctx, Step::remove_constraints(vec![own]));
        if apply(ctx, &old, new, false, again).await? {
            return Ok(Some(owed));
        }
        owed.forget();
        Ok(None)
    }

    /// To be said before the change: the operation that takes it back.
    fn note(ctx: &Ctx, note: Step) -> Owed {
        static LAST: AtomicU64 = AtomicU64::new(0);
        let folder = ctx.app.paths.pcsd("owed");
        let number = LAST.fetch_add(1, Ordering::Relaxed);
        let path = folder.join(format!("{}-{}-{number}.json", unix_seconds(), std::process::id()));
        let text = serde_json::to_vec(&note).unwrap_or_default();
        let kept = files::private_folder(&folder).and_then(|()| files::write_whole(&path, &text, 0o600));
        if let Err(error) = kept {
            // The command works all the same, as long as this daemon does.
            tracing::warn!("{} cannot be written: {error}", path.display());
        }
        Owed { app: ctx.app.clone(), path, note, is_open: true }
    }

    pub async fn pay(self, ctx: &Ctx) -> Result<(), Stop> {
        change(ctx, &self.note).await?;
        self.forget();
        Ok(())
    }

    /// Nothing was changed, or it is taken back.
    fn forget(mut self) {
        self.is_open = false;
        let _ = files::remove(&self.path);
    }
}

impl Drop for Owed {
    fn drop(&mut self) {
        if let (true, Ok(runtime)) = (self.is_open, tokio::runtime::Handle::try_current()) {
            runtime.spawn(pay_later(self.app.clone(), self.path.clone(), self.note.clone()));
        }
    }
}

async fn pay_later(app: Arc<App>, path: PathBuf, note: Step) {
    for _ in 0..TRIES {
        let reports = Sink::default();
        let ctx = Ctx::new(app.clone(), User::superuser(), CommandOptions::default(), reports.clone());
        let done = change(&ctx, &note).await.is_ok();
        // Or somebody else has taken it back.
        if done || reports.list().iter().any(|report| report.message.code.ends_with("_NOT_FOUND")) {
            tracing::info!("{} completed the rollback of an interrupted command", note.command);
            let _ = files::remove(&path);
            return;
        }
        tokio::time::sleep(AGAIN).await;
    }
    tracing::error!("{} {} failed; an interrupted command was not rolled back", note.command, note.params);
    let _ = files::remove(&path);
}

/// What an earlier daemon has left.
pub fn settle(app: &Arc<App>) {
    let notes = std::fs::read_dir(app.paths.pcsd("owed")).into_iter().flatten().flatten();
    for path in notes.map(|entry| entry.path()) {
        match read(&path) {
            Some(note) => drop(tokio::spawn(pay_later(app.clone(), path, note))),
            None => drop(files::remove(&path)),
        }
    }
}

fn read(path: &Path) -> Option<Step> {
    serde_json::from_slice(&std::fs::read(path).ok()?).ok()
}
