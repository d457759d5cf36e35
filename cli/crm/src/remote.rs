//! `cluster run`, `copy` and `diff`. They reach other nodes as root through the system's ssh, with its keys and
//! settings, because the cluster's daemons do not run arbitrary commands.

use crate::difference;
use crate::host::Node;
use crate::say;
use crate::shell::{CommandResult, Failure, Shell};
use std::net::ToSocketAddrs;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::thread;

/// Never prompt for a password, and detect an unreachable node or a lost connection. The command itself has no timeout.
const SSH_OPTIONS: [&str; 8] = [
    "-o",
    "BatchMode=yes",
    "-o",
    "ConnectTimeout=10",
    "-o",
    "ServerAliveInterval=5",
    "-o",
    "ServerAliveCountMax=3",
];
/// The exit code of ssh for a connection failure.
const NOT_CONNECTED: i32 = 255;

/// Returns the named nodes, or all nodes if `names` is empty.
fn select_nodes(shell: &mut Shell, names: &[String]) -> Result<Vec<Node>, Failure> {
    let all = shell.host.nodes()?;
    if names.is_empty() {
        return Ok(all);
    }
    let lookup = |name: &String| {
        let node = all.iter().find(|node| node.name == *name || node.addresses.contains(name));
        node.cloned().ok_or_else(|| Failure::Text(format!("{name} is not a node of this cluster")))
    };
    names.iter().map(lookup).collect()
}

/// The ssh destination: the node's name, which ssh's configuration may refer to, or its first address if the name does
/// not resolve.
fn target(node: &Node) -> &str {
    let resolves = (node.name.as_str(), 0).to_socket_addrs().is_ok_and(|mut found| found.next().is_some());
    node.addresses.first().filter(|_| !resolves).unwrap_or(&node.name)
}

/// Builds the process that runs `command` on `node`: a local shell for this machine, and ssh otherwise.
fn shell_command(node: &Node, command: &str) -> Command {
    if node.is_here {
        let mut shell = Command::new("/bin/sh");
        shell.args(["-c", command]);
        return shell;
    }
    let mut ssh = Command::new("ssh");
    ssh.args(SSH_OPTIONS).args(["-l", "root", "--", target(node), command]);
    ssh
}

/// Runs one program for each node in parallel, and passes the outputs to `handle_output` in the order of `nodes`. Fails
/// if any program failed.
fn run_in_parallel(
    nodes: &[Node],
    program: impl Fn(&Node) -> Command + Sync,
    mut handle_output: impl FnMut(&Node, Output),
) -> CommandResult {
    let run = |node: &Node| program(node).stdin(Stdio::null()).output();
    thread::scope(|scope| {
        let running: Vec<_> = nodes.iter().map(|node| (node, scope.spawn(|| run(node)))).collect();
        let mut result = Ok(());
        for (node, thread) in running {
            let output = thread.join().unwrap_or_else(|_| Err(std::io::Error::other("the thread ended")));
            let problem = match &output {
                Ok(output) => describe_failure(node, output),
                Err(error) => {
                    Some(format!("ssh cannot be run: {error}; it is in the package openssh-client"))
                }
            };
            if let Ok(output) = output {
                handle_output(node, output);
            }
            if let Some(problem) = problem {
                say::error(format!("{}: {problem}", node.name));
                result = Err(Failure::Reported);
            }
        }
        result
    })
}

fn describe_failure(node: &Node, output: &Output) -> Option<String> {
    match output.status.code() {
        Some(0) => None,
        Some(NOT_CONNECTED) if !node.is_here => {
            Some(format!("not reached; 'ssh root@{}' must work from here without a password", target(node)))
        }
        Some(code) => Some(format!("ended with exit code {code}")),
        None => Some(format!("ended by a signal ({})", output.status)),
    }
}

fn print_stderr(node: &Node, output: &Output) {
    for line in String::from_utf8_lossy(&output.stderr).lines() {
        say::aside(format!("{}: {}", node.name, line.trim_end()));
    }
}

/// `run <command> [<node> ...]`.
pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let nodes = select_nodes(shell, &words[2..])?;
    run_in_parallel(
        &nodes,
        |node| shell_command(node, &words[1]),
        |node, output| {
            say::line(format!("[{}]", node.name));
            let text = String::from_utf8_lossy(&output.stdout);
            if !text.is_empty() {
                say::line(text.strip_suffix('\n').unwrap_or(&text));
            }
            print_stderr(node, &output);
        },
    )
}

/// `copy <file> [<node> ...]`: copies a file to the same path on other nodes.
pub fn copy(shell: &mut Shell, words: &[String]) -> CommandResult {
    let path = absolute_path(&words[1])?;
    if !Path::new(&path).is_file() {
        return Err(format!("{path} is no file").into());
    }
    let mut nodes = select_nodes(shell, &words[2..])?;
    nodes.retain(|node| !node.is_here);
    let scp = |node: &Node| {
        let target = target(node);
        let target = if target.contains(':') { format!("[{target}]") } else { target.to_owned() };
        let mut scp = Command::new("scp");
        scp.args(SSH_OPTIONS).args(["-p", "--", &path, &format!("root@{target}:{path}")]);
        scp
    };
    run_in_parallel(&nodes, scp, |node, output| {
        print_stderr(node, &output);
        if output.status.success() {
            say::info(format!("{}: has {path}", node.name));
        }
    })
}

/// `diff <file> [--checksum] [<node> ...]`. A single node is compared with the local one.
pub fn diff(shell: &mut Shell, words: &[String]) -> CommandResult {
    let path = absolute_path(&words[1])?;
    let mut names = words[2..].to_vec();
    let checksum = difference::remove_checksum_option(&mut names);
    let mut nodes = select_nodes(shell, &names)?;
    if let ([node], false) = (&nodes[..], checksum)
        && !node.is_here
    {
        let here = shell.host.nodes()?.into_iter().find(|node| node.is_here);
        nodes.insert(0, here.ok_or("this host is not a node of the cluster; name two")?);
    }
    let quoted = format!("'{}'", path.replace('\'', r"'\''"));
    let command = if checksum { format!("md5sum < {quoted}") } else { format!("cat < {quoted}") };
    let mut files = Vec::new();
    let result = run_in_parallel(
        &nodes,
        |node| shell_command(node, &command),
        |node, output| {
            print_stderr(node, &output);
            if output.status.success() {
                files.push((node.name.clone(), output.stdout));
            }
        },
    );
    if checksum {
        for (node, sum) in &files {
            let sum = String::from_utf8_lossy(sum);
            say::line(format!("{node}: {}", sum.split_whitespace().next().unwrap_or_default()));
        }
        return result;
    }
    difference::print(&files, false).and(result)
}

/// Makes a path absolute, because the command on another node has a different working directory.
fn absolute_path(file: &str) -> Result<String, Failure> {
    let path = std::path::absolute(file).map_err(|error| format!("{file}: {error}"))?;
    Ok(path.to_string_lossy().into_owned())
}
