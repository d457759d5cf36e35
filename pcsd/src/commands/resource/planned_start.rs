//! Lets a command that needs a running resource follow the command that has created or enabled it.

use super::{active_nodes, effects_of, primitives_of};
use crate::commands::cib::current;
use crate::commands::wait;
use crate::run::{Ctx, Done};
use rhapsody_cib::Cib;
use rhapsody_requests::wait::Wait;

/// Returns the live CIB. If the resource runs nowhere but is about to start, that is the CIB after the start has ended.
pub(super) async fn cib_after(ctx: &Ctx, id: &str, wait: Wait) -> Done<Cib> {
    let cib = current(ctx).await?;
    if !active_nodes(&cib, id).is_empty() {
        return Ok(cib);
    }
    let touched = effects_of(ctx, &cib).await?.touched;
    let is_started = |id: &String| touched.get(id).is_some_and(|touch| touch.starts > 0);
    let primitives = primitives_of(&cib, &[id.to_owned()]);
    if !primitives.iter().any(is_started) {
        return Ok(cib);
    }
    wait::settled(ctx, primitives, Wait::seconds(wait::at_most(wait).as_secs())).await?;
    current(ctx).await
}
