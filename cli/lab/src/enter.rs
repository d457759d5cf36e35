//! Commands that run inside the namespaces of a node, of the client or of the bridge.

use std::process::Command;

use anyhow::Result;

use crate::cgroup;
use crate::programs;
use crate::state::{BRIDGE, CLIENT, State};

/// Builds the command prefix that enters `name`, with a clean environment. The caller adds the program and arguments.
pub fn command(state: &State, name: &str) -> Result<Command> {
    let mut command = raw(state, name)?;
    if !state.rootless {
        // The clock and the kernel's modules are shared with the host, so a node must not change them.
        let nsenter = std::mem::replace(&mut command, Command::new("setpriv"));
        command.args(["--bounding-set=-sys_time,-sys_module", "--"]);
        command.arg(nsenter.get_program()).args(nsenter.get_args());
    }
    if state.systemd && state.nodes.contains_key(name) {
        // Join the node's control group, so that systemd and other tools see the command as a process of the node.
        let group = cgroup::lab_group(&state.name)?.join(name);
        let wrapped = std::mem::replace(&mut command, Command::new("sh"));
        // Once systemd runs, it has moved its processes into `init.scope`, and the parent group accepts none.
        let script = "{ echo 0 > \"$0/init.scope/cgroup.procs\" || echo 0 > \"$0/cgroup.procs\"; } 2> /dev/null; exec \"$@\"";
        command.args(["-c", script]).arg(group);
        command.arg(wrapped.get_program()).args(wrapped.get_args());
    }
    command.env_clear();
    for variable in ["TERM", "LANG", "LC_ALL", "COLUMNS", "LINES"] {
        if let Some(value) = std::env::var_os(variable) {
            command.env(variable, value);
        }
    }
    for (name, value) in std::env::vars_os() {
        // Pass Rhapsody's own settings through, except `RHAPSODY_ROOT`, which names a directory of the host.
        if name.to_str().is_some_and(|n| n.starts_with("RHAPSODY_") && n != "RHAPSODY_ROOT") {
            command.env(name, value);
        }
    }
    command.env("HOME", "/root").env("PATH", programs::search_path(state));
    Ok(command)
}

/// Builds a plain `nsenter` prefix that keeps the caller's environment, for host tools such as `ip` and `nft`.
pub fn raw(state: &State, name: &str) -> Result<Command> {
    let pid = state.holder(name)?.pid.to_string();
    let mut command = Command::new("nsenter");
    command.args(["-t", &pid]);
    if state.rootless {
        command.args(["-U", "--preserve-credentials"]);
    }
    match name {
        CLIENT | BRIDGE => command.args(["-n", "-u"]),
        _ if state.systemd => command.args(["-m", "-u", "-i", "-n", "-p", "-C"]),
        _ => command.args(["-m", "-u", "-i", "-n", "-p"]),
    };
    command.arg("--");
    Ok(command)
}

/// Builds a command that runs the lab's program in the lab's user namespace, where it can create further namespaces.
/// Root needs no user namespace.
pub fn user_namespace(state: &State) -> Result<Command> {
    if !state.rootless || state.bridge.is_none() {
        return Ok(Command::new(&state.program));
    }
    let mut command = Command::new("nsenter");
    let pid = state.holder(BRIDGE)?.pid.to_string();
    command.args(["-t", &pid, "-U", "--preserve-credentials", "--"]).arg(&state.program);
    Ok(command)
}
