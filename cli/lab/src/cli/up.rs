//! `rhapsody lab up`: creates a lab, and optionally a cluster in it.

use std::time::{Duration, Instant};

use anyhow::{Result, bail};

use super::DEFAULT_NAME;
use super::args::UpArgs;
use crate::daemons::{self, PASSWORD_FILE};
use crate::kind::{self, LabKind};
use crate::lab::{EXEC_TIMEOUT, Lab, Options};
use crate::state::State;

pub fn run(name: &str, args: UpArgs) -> Result<()> {
    let UpArgs { nodes, token, cluster, systemd, watchdog, bare, private } = args;
    let options = Options { bare, systemd, watchdog, token_ms: token, private, ..Options::new(name, nodes) };
    let began = Instant::now();
    let kind = kind::choose(&options)?;
    let mut lab = Lab::up_as(&options, &kind)?;
    let state = lab.state()?;
    if !bare && let Some(warning) = daemons::missing_pcsd_warning(&state) {
        if cluster {
            bail!("--cluster needs the daemons, but there is {warning}");
        }
        eprintln!("Warning: {warning}");
    }
    if let LabKind::Plain(reason) = kind {
        eprintln!(
            "Note: no namespaces ({reason}), so the nodes are plain processes that share this machine's \
             network and files, and cannot show partitions, pulled cables or a moving IP address"
        );
    } else if state.rootless {
        eprintln!(
            "Warning: without root only our own agents (ocf:rhapsody:...) work in the nodes: \
             others need more than one user"
        );
    }
    if cluster {
        form_cluster(&lab)?;
    }
    // Up to here, an error removes the lab.
    lab.keep();
    print_summary(&state, began.elapsed());
    Ok(())
}

/// Sets up a cluster of all nodes, with the commands that a user would run on n1.
fn form_cluster(lab: &Lab) -> Result<()> {
    let mut node_args: Vec<String> = Vec::new();
    for (name, node) in lab.state()?.nodes {
        node_args.extend([name, format!("addr={}", node.address)]);
    }
    let node_args: Vec<&str> = node_args.iter().map(String::as_str).collect();

    let auth_args = [&node_args[..], &["-u", "hacluster"]].concat();
    // Other users could read an argument.
    let password = daemons::password(&lab.state()?)? + "\n";
    run_on_first_node(lab, &["rhapsody", "host", "auth"], &auth_args, &password)?;
    let setup_args = [&[lab.name()][..], &node_args, &["--start", "--enable", "--wait"]].concat();
    run_on_first_node(lab, &["rhapsody", "cluster", "setup"], &setup_args, "")
}

/// Runs a command that must succeed. The error for a non-zero exit status names `command`, but not `args`.
fn run_on_first_node(lab: &Lab, command: &[&str], args: &[&str], input: &str) -> Result<()> {
    let output = lab.exec_within("n1", &[command, args].concat(), input.as_bytes(), EXEC_TIMEOUT)?;
    if !output.status.success() {
        bail!("`{}` failed on n1: {}", command.join(" "), String::from_utf8_lossy(&output.stderr).trim());
    }
    Ok(())
}

fn print_summary(state: &State, elapsed: Duration) {
    let nodes: Vec<String> =
        state.nodes.iter().map(|(name, node)| format!("{name} {}", node.address)).collect();
    let name = &state.name;
    let name_option = if name == DEFAULT_NAME { String::new() } else { format!(" --name {name}") };
    println!("lab {name} is up after {:.1} s: {}", elapsed.as_secs_f64(), nodes.join(", "));
    println!("look inside:  rhapsody lab shell n1{name_option}");
    if state.is_plain() {
        println!("password:     rhapsody lab exec n1{name_option} -- cat {PASSWORD_FILE}");
    }
    println!("end it:       rhapsody lab down{name_option}");
}
