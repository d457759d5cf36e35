//! `cluster reboot`: a rolling reboot. The nodes perform it. This module shows the progress, and runs the command of
//! `--run`.

use crate::Done;
use crate::commands::node::drain::{configure_timeouts, watch_seconds};
use crate::commands::{confirm, no_arguments, node};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::json;
use rhapsody_requests::rolling::{CommandEnded, NodeReboot, RebootRequest, RebootStep, RollingReboot};
use rhapsody_requests::{self as requests, Nothing};
use rhapsody_text::printable;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// These make ssh fail instead of prompting, or of hanging on an unreachable node.
const SSH_OPTIONS: [&str; 4] =
    ["-oBatchMode=yes", "-oConnectTimeout=10", "-oServerAliveInterval=5", "-oServerAliveCountMax=6"];
const SCRIPT_NEEDED: &str = "this rolling reboot runs a command on each node; give it with --run";

/// The command of `--run`.
struct Script {
    text: String,
    /// This node, if this process is root and so needs no ssh to run the command here.
    local_node: Option<String>,
}

impl Script {
    fn from_options(context: &mut Context) -> Result<Option<Script>, Failure> {
        let Some(text) = context.options.value("--run").map(str::to_owned) else { return Ok(None) };
        if text.trim().is_empty() {
            return Err(Failure::message("--run needs a command"));
        }
        Ok(Some(Script { text, local_node: local_node(context)?.filter(|_| crate::client::is_root()) }))
    }

    /// Runs `text` on `node`: in a local shell if possible, or else through ssh.
    fn execute(&self, node: &str, text: &str) -> Result<(), String> {
        let is_local = self.local_node.as_deref() == Some(node);
        let mut command = Command::new(if is_local { "/bin/sh" } else { "ssh" });
        if is_local {
            command.args(["-c", text]);
        } else {
            command.args(SSH_OPTIONS).args(["--", node, text]);
        }
        match command.stdin(Stdio::null()).status() {
            Ok(status) if status.success() => Ok(()),
            Ok(status) => Err(format!("the command has failed on {node} ({status})")),
            Err(error) => Err(format!("cannot run {}: {error}", command.get_program().display())),
        }
    }

    /// Fails unless commands can be run on `node`.
    fn check_access(&self, node: &str) -> Done {
        self.execute(node, "true").map_err(|_| {
            Failure::Message(format!("'ssh {node} true' must work from here without a password"))
        })
    }
}

/// Returns the name of this node, or `None` with a remote host.
fn local_node(context: &mut Context) -> Result<Option<String>, Failure> {
    if context.remote.is_some() { Ok(None) } else { node::local_name(context).map(Some) }
}

/// Shows the plan, and after a confirmation starts the rolling reboot and follows it.
pub fn start(context: &mut Context, words: &[String]) -> Done {
    let mut request = RebootRequest {
        nodes: words.to_vec(),
        wait_timeout: configure_timeouts(context)?,
        watch_s: watch_seconds(context)?,
        force_flags: context.force_flags(),
        ..Default::default()
    };
    let script = Script::from_options(context)?;
    if script.is_some() {
        // The command of `--run` is run by this process, which has the user's ssh keys. A reboot of this node ends the
        // process, so this node must be the last one.
        request.last = local_node(context)?;
        request.runs_command = true;
    }
    request.dry_run = true;
    let plan = context.run(requests::CLUSTER_REBOOT, &request)?;
    print_plan(context, &plan)?;
    if let Some(script) = &script {
        plan.iter().try_for_each(|step| script.check_access(&step.node))?;
    }
    if context.options.has("--dry-run") {
        return Ok(());
    }
    confirm::require(context, "These nodes will be rebooted, one after the other")?;
    request.dry_run = false;
    context.run(requests::CLUSTER_REBOOT, &request)?;
    eprintln!("The nodes go on if this command ends. 'rhapsody cluster reboot cancel' stops them.");
    follow(context, script.as_ref())
}

fn print_plan(context: &mut Context, plan: &[NodeReboot]) -> Done {
    for (step, number) in plan.iter().zip(1..) {
        let moves = if step.moves.is_empty() { "no service moves".to_owned() } else { step.moves.join(", ") };
        crate::dry_run::show_action(context, format!("{number}. {}: {moves}", step.node));
    }
    context.flush()
}

pub fn resume(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let script = Script::from_options(context)?;
    let reboot = context.run(requests::CLUSTER_REBOOT_STATUS, &Nothing {})?;
    if let Some(reboot) = reboot.filter(|reboot| reboot.node().is_some()) {
        if script.is_none() && needs_script(&reboot) {
            return Err(Failure::message(SCRIPT_NEEDED));
        }
        if script.is_some() && !reboot.runs_command {
            return Err(Failure::message("this rolling reboot was started without --run"));
        }
    }
    context.run(requests::CLUSTER_REBOOT_RESUME, &Nothing {})?;
    follow(context, script.as_ref())
}

/// Returns whether the command of `--run` has yet to run on some node.
fn needs_script(reboot: &RollingReboot) -> bool {
    let has_later_nodes = reboot.done + 1 < reboot.nodes.len();
    reboot.runs_command && (has_later_nodes || matches!(reboot.step, RebootStep::Drain | RebootStep::Command))
}

pub fn cancel(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    context.run(requests::CLUSTER_REBOOT_CANCEL, &Nothing {})
}

pub fn status(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let format = context.format(&["json", "text"])?;
    let reboot = context.run(requests::CLUSTER_REBOOT_STATUS, &Nothing {})?;
    if format == "json" {
        context.line(json::line(&reboot));
    } else if let Some(reboot) = reboot {
        context.line(progress_line(&reboot));
    } else {
        context.line("No rolling reboot has been started.");
    }
    Ok(())
}

fn progress_line(reboot: &RollingReboot) -> String {
    let time = rhapsody_cib::time::format_local(reboot.step_since);
    printable::line(&format!("{time} {}", reboot.progress())).into_owned()
}

/// Returns the state of the rolling reboot, and retries failed requests for up to `timeout_s` seconds.
///
/// Failures are expected: pcsd and the cluster are down while their node reboots, and the command of `--run` may restart
/// them in an upgrade.
fn await_state(context: &mut Context, timeout_s: u64) -> Result<RollingReboot, Failure> {
    let since = Instant::now();
    while since.elapsed().as_secs() < timeout_s {
        if let Ok(response) = context.run_raw(requests::CLUSTER_REBOOT_STATUS, &Nothing {})
            && response.succeeded
        {
            let reboot = requests::CLUSTER_REBOOT_STATUS.answer(response.result).map_err(Failure::Message)?;
            return reboot
                .ok_or_else(|| Failure::message("the rolling reboot was removed from the configuration"));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Err(Failure::message(
        "the cluster does not respond; run 'rhapsody cluster reboot status' on another node",
    ))
}

/// Prints each step until the rolling reboot ends, and runs `script` whenever a node reaches the command step.
fn follow(context: &mut Context, script: Option<&Script>) -> Done {
    let mut printed_progress = String::new();
    let mut timeout_s = requests::rolling::TIMEOUT_S;
    loop {
        let reboot = await_state(context, timeout_s)?;
        timeout_s = reboot.timeout_s;
        let progress = reboot.progress();
        if reboot.stopped.is_some() {
            let hint = "Run 'rhapsody cluster reboot resume' or 'cancel'.";
            return Err(Failure::Message(format!("{}\n{hint}", printable::line(&progress))));
        }
        if reboot.step == RebootStep::Cancelled {
            return Err(Failure::message(printable::line(&progress)));
        }
        if progress != printed_progress {
            context.line(progress_line(&reboot));
            context.flush()?;
            printed_progress = progress;
        }
        let Some(node) = reboot.node() else { return Ok(()) };
        if reboot.step == RebootStep::Command {
            let script = script.ok_or_else(|| Failure::message(SCRIPT_NEEDED))?;
            run_command_step(context, script, node, &reboot)?;
        } else {
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

/// Runs the script on `node`, and sends its result to the cluster. `reboot` is the state before the script runs.
///
/// If the state has changed meanwhile, for example because the rolling reboot was cancelled, the result is dropped: the
/// cluster no longer waits for it.
fn run_command_step(context: &mut Context, script: &Script, node: &str, reboot: &RollingReboot) -> Done {
    let ended = CommandEnded { node: node.to_owned(), error: script.execute(node, &script.text).err() };
    if await_state(context, reboot.timeout_s)? == *reboot {
        context.run(requests::CLUSTER_REBOOT_COMMAND_ENDED, &ended)?;
    }
    Ok(())
}
