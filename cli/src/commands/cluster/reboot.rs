//! `cluster reboot`: a rolling reboot. The nodes perform it. This module shows the progress, and runs the command of
//! `--run`.

use crate::Done;
use crate::commands::node::drain::timeout;
use crate::commands::{confirm, usage};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::json;
use rhapsody_rest::rolling::{CommandEnded, NodeReboot, RebootRequest, RebootStep, RollingReboot};
use rhapsody_rest::{self as rest, Nothing};
use rhapsody_text::printable;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// These make ssh fail instead of prompting, or of hanging on an unreachable node.
const SSH_OPTIONS: [&str; 4] =
    ["-oBatchMode=yes", "-oConnectTimeout=10", "-oServerAliveInterval=5", "-oServerAliveCountMax=6"];

/// The command of `--run`.
struct Script {
    text: String,
    /// The node on which this process runs as root.
    local_node: Option<String>,
}

impl Script {
    fn from_options(context: &mut Context) -> Result<Option<Script>, Failure> {
        let Some(text) = context.options.value("--run").map(str::to_owned) else { return Ok(None) };
        if text.trim().is_empty() {
            return Err(Failure::message("--run needs a command"));
        }
        Ok(Some(Script { text, local_node: local_node(context)?.filter(|_| crate::live::is_root()) }))
    }

    /// Runs `text` on `node`: in a local shell if possible, or else through ssh.
    fn execute(&self, node: &str, text: &str) -> Result<(), String> {
        let is_local = self.local_node.as_deref() == Some(node);
        let mut command = Command::new(if is_local { "/bin/sh" } else { "ssh" });
        match is_local {
            true => command.args(["-c", text]),
            false => command.args(SSH_OPTIONS).args(["--", node, text]),
        };
        match command.stdin(Stdio::null()).status() {
            Ok(status) if status.success() => Ok(()),
            Ok(status) => Err(format!("the command has failed on {node} ({status})")),
            Err(error) => Err(format!("cannot run {}: {error}", command.get_program().display())),
        }
    }
}

/// Returns the name of this node, or `None` with `--host`.
fn local_node(context: &mut Context) -> Result<Option<String>, Failure> {
    match context.options.has("--host") {
        true => Ok(None),
        false => Ok(Some(context.run(rest::CORE_MEMBERS, &Nothing {})?.local)),
    }
}

pub fn start(context: &mut Context, words: &[String]) -> Done {
    let mut request = RebootRequest::default();
    (request.nodes, request.wait_timeout) = (words.to_vec(), timeout(context)?);
    (request.force_flags, request.dry_run) = (context.force_flags(), true);
    let script = Script::from_options(context)?;
    if script.is_some() {
        // Only this process has the command and the user's ssh keys, so it must outlive the other nodes' reboots.
        (request.runs_command, request.last) = (true, local_node(context)?);
    }
    let plan = context.run(rest::CLUSTER_REBOOT, &request)?;
    print_plan(context, &plan)?;
    if let Some(script) = &script {
        for NodeReboot { node, .. } in &plan {
            let failed =
                |_| Failure::Message(format!("'ssh {node} true' must work from here without a password"));
            script.execute(node, "true").map_err(failed)?;
        }
    }
    if context.options.has("--dry-run") {
        return Ok(());
    }
    let warning = "These nodes will be rebooted, one after the other";
    if !context.options.has("--yes") && !confirm::confirmed(warning, "use --yes to proceed")? {
        return Err(Failure::message("cancelled; nothing was changed"));
    }
    request.dry_run = false;
    context.run(rest::CLUSTER_REBOOT, &request)?;
    eprintln!("The nodes go on if this command ends. 'rhapsody cluster reboot cancel' stops them.");
    follow(context, script.as_ref())
}

fn print_plan(context: &mut Context, plan: &[NodeReboot]) -> Done {
    for (step, number) in plan.iter().zip(1..) {
        let moves = if step.moves.is_empty() { "no service moves".to_owned() } else { step.moves.join(", ") };
        context.line(printable::line(&format!("{number}. {}: {moves}", step.node)));
    }
    context.flush()
}

pub fn resume(context: &mut Context, words: &[String]) -> Done {
    let [] = words else { return Err(usage()) };
    let script = Script::from_options(context)?;
    let run = context.run(rest::CLUSTER_REBOOT_STATUS, &Nothing {})?.filter(|run| run.node().is_some());
    let needs_command = |run: &RollingReboot| {
        run.done + 1 < run.nodes.len() || matches!(run.step, RebootStep::Drain | RebootStep::Command)
    };
    match (run, &script) {
        (Some(run), None) if run.runs_command && needs_command(&run) => {
            return Err(Failure::message(
                "this rolling reboot runs a command on each node; give it with --run",
            ));
        }
        (Some(run), Some(_)) if !run.runs_command => {
            return Err(Failure::message("this rolling reboot was started without --run"));
        }
        _ => {}
    }
    context.run(rest::CLUSTER_REBOOT_RESUME, &Nothing {})?;
    follow(context, script.as_ref())
}

pub fn cancel(context: &mut Context, words: &[String]) -> Done {
    let [] = words else { return Err(usage()) };
    context.run(rest::CLUSTER_REBOOT_CANCEL, &Nothing {})
}

pub fn status(context: &mut Context, words: &[String]) -> Done {
    let [] = words else { return Err(usage()) };
    let is_json = context.format(&["json", "text"])? == "json";
    let run = context.run(rest::CLUSTER_REBOOT_STATUS, &Nothing {})?;
    match run {
        _ if is_json => context.line(json::line(&run)),
        Some(run) => context.line(progress_line(&run)),
        None => context.line("No rolling reboot has been started."),
    }
    Ok(())
}

fn progress_line(run: &RollingReboot) -> String {
    printable::line(&format!("{} {}", rhapsody_cib::time::format_local(run.step_since), run.progress()))
        .into_owned()
}

/// Polls until the state can be read. pcsd and the cluster may be down for a while, as the node reboots or the command
/// upgrades them.
fn await_state(context: &mut Context, timeout_s: u64) -> Result<RollingReboot, Failure> {
    let since = Instant::now();
    while since.elapsed().as_secs() < timeout_s {
        if let Ok(response) = context.run_raw(rest::CLUSTER_REBOOT_STATUS, &Nothing {})
            && response.succeeded
        {
            let run = rest::CLUSTER_REBOOT_STATUS.answer(response.result).map_err(Failure::Message)?;
            return run
                .ok_or_else(|| Failure::message("the rolling reboot was removed from the configuration"));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Err(Failure::message("the cluster does not answer; run 'rhapsody cluster reboot status' on another node"))
}

/// Prints each step until the rolling reboot ends, and runs `script` whenever a node reaches the command step.
fn follow(context: &mut Context, script: Option<&Script>) -> Done {
    let (mut shown, mut timeout_s) = (String::new(), rest::rolling::TIMEOUT_S);
    loop {
        let run = await_state(context, timeout_s)?;
        timeout_s = run.timeout_s;
        if run.stopped.is_some() || run.step == RebootStep::Cancelled {
            let hint = if run.stopped.is_some() {
                "\nRun 'rhapsody cluster reboot resume' or 'cancel'."
            } else {
                ""
            };
            return Err(Failure::Message(format!("{}{hint}", printable::line(&run.progress()))));
        }
        if std::mem::replace(&mut shown, run.progress()) != shown {
            context.line(progress_line(&run));
            context.flush()?;
        }
        match (run.node(), script) {
            (None, _) => return Ok(()),
            (Some(node), Some(script)) if run.step == RebootStep::Command => {
                let mut ended = CommandEnded::default();
                (ended.node, ended.error) = (node.to_owned(), script.execute(node, &script.text).err());
                // Report the result only if the rolling reboot is still at the same step.
                if await_state(context, timeout_s)? == run {
                    context.run(rest::CLUSTER_REBOOT_COMMAND_ENDED, &ended)?;
                }
            }
            (Some(_), None) if run.step == RebootStep::Command => {
                return Err(Failure::message(
                    "this rolling reboot runs a command on each node; give it with --run",
                ));
            }
            _ => std::thread::sleep(POLL_INTERVAL),
        }
    }
}
