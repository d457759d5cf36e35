//! `cluster engine` and `cluster engine switch`, the only commands that deal with both engines.

mod absent;
mod booth;
pub mod guard;
mod last_status;
pub mod node;
mod preflight;
mod state;
mod steps;

use super::{Ctx, Done};
use crate::app::App;
use absent::Census;
use node::Task;
use rhapsody_api::messages;
use rhapsody_rest::Nothing;
use rhapsody_rest::cluster::engine::{EngineInfo, EngineSwitch, SwitchProgress};
use rhapsody_status::Warning;
use state::{Finished, State, Step};

pub async fn show(ctx: &Ctx, _: Nothing) -> Done<EngineInfo> {
    let state =
        state::load(&ctx.app.paths).map_err(|error| ctx.stop(messages::cluster_request_failed(error)))?;
    Ok(EngineInfo {
        engine: ctx.app.engine().capabilities().engine,
        switching_to: state.map(|state| state.to),
    })
}

/// Returns the message for the status while a switch is unfinished.
pub fn unfinished(app: &App) -> Option<rhapsody_api::Message> {
    state::load(&app.paths).ok()?.map(|state| messages::engine_switch_unfinished(state.to, state.from))
}

pub fn warning(app: &App) -> Option<Warning> {
    Some(Warning { code: "ENGINE_SWITCH_UNFINISHED", text: unfinished(app)?.message })
}

/// Begins or continues a switch. If one to the other engine is unfinished, it is reversed.
pub async fn switch(ctx: &Ctx, request: EngineSwitch) -> Done<SwitchProgress> {
    let (to, forced) = (request.engine, request.force_flags.force());
    let census = Census::take(ctx).await?;
    let recorded = census.unfinished();
    let continues = recorded.as_ref().is_some_and(|state| state.to == to);
    let mut state = match recorded {
        Some(state) if continues => state,
        Some(state) => state.reversed(),
        None => {
            let has_caught_up = census.catch_up(ctx, &request).await?;
            if !has_caught_up {
                census.require_all(ctx, to)?;
            }
            if has_caught_up || census.facts.iter().all(|(_, facts)| facts.engine == to) {
                ctx.info(messages::engine_in_use(to));
                return Ok(SwitchProgress { finished: true });
            }
            State {
                serial: census.last_finished().serial,
                ..preflight::check(ctx, to, &census.facts, forced).await?
            }
        }
    };
    let is_recorded = !census.leave_out(ctx, &mut state, &request).await? && continues;
    if request.dry_run {
        ctx.info(messages::engine_switch_possible(to));
        Step::ALL.into_iter().filter(|step| *step >= state.step).for_each(|step| ctx.info(step.message(to)));
        return Ok(SwitchProgress { finished: true });
    }
    let from = state.from;
    let finished = advance(ctx, &mut state, is_recorded, &request).await;
    Ok(SwitchProgress {
        finished: finished.map_err(|_| ctx.stop(messages::engine_switch_unfinished(to, from)))?,
    })
}

/// Runs steps, and returns whether none is left. A step is announced when it is recorded as the next one, so that a
/// client which requests one at a time shows it while it runs.
async fn advance(ctx: &Ctx, state: &mut State, mut is_recorded: bool, request: &EngineSwitch) -> Done<bool> {
    loop {
        if is_recorded {
            steps::run(ctx, state, request.force_flags.force()).await?;
            let Some(next) = state.step.next() else { break };
            state.step = next;
        }
        record(ctx, state).await?;
        is_recorded = true;
        ctx.info(state.step.message(state.to));
        if request.one_step {
            return Ok(false);
        }
    }
    let finished = Finished { serial: state.serial, enabled: state.enabled.clone() };
    node::everywhere(ctx, state, Task::Finish(finished)).await?;
    for node in &state.left_out {
        let text = format!("When node '{node}' is back, repeat the command to bring it in");
        ctx.warning(messages::engine_switch_caveat(state.to, text));
    }
    ctx.info(messages::engine_in_use(state.to));
    Ok(true)
}

/// Stores the state on all participating nodes, under the next serial number.
async fn record(ctx: &Ctx, state: &mut State) -> Done {
    state.serial += 1;
    node::everywhere(ctx, state, Task::Record(Some(state.clone()))).await
}
