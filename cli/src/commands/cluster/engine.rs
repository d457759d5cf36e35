//! `cluster engine`: shows the engine in use, or switches to the other one.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_requests::cluster::engine::EngineSwitch;
use rhapsody_requests::{self as requests, Nothing};

/// Far more steps than a switch needs. Without a limit, two commands that switch in opposite directions would never
/// end.
const STEPS_MAX: usize = 20;

pub fn show(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let info = context.run(requests::ENGINE, &Nothing {})?;
    if let Some(target) = info.switching_to {
        eprintln!(
            "Warning: A switch is not finished; 'rhapsody cluster engine switch {target}' continues it"
        );
    }
    if context.wants_json() {
        return context.json(&info);
    }
    context.line(info.engine.to_string());
    Ok(())
}

/// Requests one step at a time, so that each step's reports are shown as it completes.
pub fn switch(context: &mut Context, words: &[String]) -> Done {
    let [engine] = words else { return Err(usage()) };
    if let Some(path) = context.options.value("-f").map(str::to_owned) {
        return super::saved::judge(context, &path, engine.parse().map_err(Failure::Message)?);
    }
    if context.options.has("--corosync_conf") {
        return Err(Failure::message("--corosync_conf can only be used with -f"));
    }
    let mut request = EngineSwitch {
        engine: engine.parse().map_err(Failure::Message)?,
        dry_run: context.options.has("--dry-run"),
        one_step: true,
        force_flags: context.force_flags(),
    };
    if context.dry_run.is_some() {
        let info = context.run(requests::ENGINE, &Nothing {})?;
        if info.engine != request.engine || info.switching_to.is_some() {
            crate::dry_run::show_action(context, format!("Switch to the engine {engine}"));
        }
    }
    // This flag lets pcsd fence a lost node and continue without it. Only the first step has the flag, so a node that
    // is lost during the command stops the switch, and is fenced only when the administrator repeats the command.
    request.force_flags.0.push("SKIP_OFFLINE_NODES".to_owned());
    for _ in 0..STEPS_MAX {
        if context.run(requests::ENGINE_SWITCH, &request)?.finished {
            return Ok(());
        }
        request.force_flags = context.force_flags();
    }
    Err(Failure::message("the switch makes no progress; is another command switching it back?"))
}
