//! Shows a client what its drain, return or rehearsal is waiting for. A command's reports arrive only with its response.

use crate::commands::readiness::planned::authorize;
use crate::run::{Ctx, Done, sink::WaitSlot};
use rhapsody_requests::rolling::WaitOf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

/// The commands that run. An entry is dead once its command has ended.
#[derive(Default)]
pub struct Waits(Mutex<Vec<(WaitOf, Weak<WaitSlot>)>>);

impl Waits {
    fn running(&self) -> MutexGuard<'_, Vec<(WaitOf, Weak<WaitSlot>)>> {
        let mut commands = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        commands.retain(|(_, slot)| slot.strong_count() > 0);
        commands
    }
}

/// Lets clients ask for the waits of this command.
pub fn publish(ctx: &Ctx, command: &str, node: Option<&str>) {
    let mut key = WaitOf::default();
    (key.command, key.node) = (command.to_owned(), node.map(str::to_owned));
    ctx.app.planned_waits.running().push((key, Arc::downgrade(&ctx.reports.wait)));
}

pub fn show(ctx: &Ctx, text: String) {
    *ctx.reports.wait.lock().unwrap_or_else(PoisonError::into_inner) = Some(text);
}

/// Of several commands of the same kind for the same node, this answers for the latest.
pub async fn query(ctx: &Ctx, request: WaitOf) -> Done<Option<String>> {
    authorize(ctx).await?;
    let commands = ctx.app.planned_waits.running();
    let slot = commands.iter().rev().find(|(key, _)| *key == request).and_then(|(_, slot)| slot.upgrade());
    Ok(slot.and_then(|slot| slot.lock().unwrap_or_else(PoisonError::into_inner).clone()))
}
