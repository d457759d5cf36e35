//! Stubs under the names of Pacemaker's daemons, for programs that query their options or versions.
//! `rhapsody-core` does the daemons' work.

use super::PACEMAKER_VERSION;
use super::exit::{Exit, Outcome, Problem};
use super::option_lists::{metadata, options};
use rhapsody_agents_catalog::{Described, Parameter};

/// The output of `pacemaker-controld version`. crmsh chooses the CIB syntax that it writes by this number, which is
/// independent of [`PACEMAKER_VERSION`].
const CONTROLLER_VERSION_TEXT: &str = "CRM Version: 2.1.5";

/// The cluster options that Pacemaker's controller lists as its own.
const CONTROLLER_OPTIONS: &[&str] = &[
    "dc-version",
    "cluster-infrastructure",
    "cluster-name",
    "dc-deadtime",
    "cluster-recheck-interval",
    "election-timeout",
    "shutdown-escalation",
    "join-integration-timeout",
    "join-finalization-timeout",
    "transition-delay",
    "fencing-reaction",
    "fence-reaction",
    "fencing-watchdog-timeout",
    "stonith-watchdog-timeout",
    "fencing-max-attempts",
    "stonith-max-attempts",
    "load-threshold",
    "node-action-limit",
];
/// The options of the CIB manager. Those in neither list belong to the scheduler.
const CIB_MANAGER_OPTIONS: &[&str] = &["enable-acl", "cluster-ipc-limit"];

/// Runs `NAME metadata`, which prints the daemon's options as OCF metadata.
fn print_metadata(name: &str, words: &[String], about: &str, options: &[Parameter]) -> Outcome {
    if words != ["metadata"] {
        let text = format!("{name} only prints its options here (metadata); rhapsody-core does its work");
        return Err(Problem::usage(text));
    }
    say!("{}", metadata(name, about, options).to_xml().trim_end());
    Ok(Exit::Ok)
}

/// Prints the version as for `pacemakerd --version`, which users and programs check before they start.
fn print_version(name: &str, words: &[String], version_options: &[&str], version_text: &str) -> Outcome {
    match words {
        [word] if version_options.contains(&word.as_str()) => {
            say!("{version_text} (rhapsody {})", env!("CARGO_PKG_VERSION"));
            Ok(Exit::Ok)
        }
        _ => Err(Problem::usage(format!(
            "{name} only prints its version here ({}); 'rhapsody cluster start' starts the cluster",
            version_options.join(", ")
        ))),
    }
}

pub fn pacemakerd(words: &[String]) -> Outcome {
    let version_text = format!("Pacemaker {PACEMAKER_VERSION}");
    print_version("pacemakerd", words, &["--version", "-$", "--features", "-F"], &version_text)
}

/// Returns the cluster properties whose names `belongs_to_daemon` accepts.
fn cluster_options(belongs_to_daemon: impl Fn(&str) -> bool) -> Vec<Parameter> {
    options(Described::ClusterProperties)
        .into_iter()
        .filter(|option| belongs_to_daemon(&option.name))
        .collect()
}

pub fn based(words: &[String]) -> Outcome {
    let options = cluster_options(|name| CIB_MANAGER_OPTIONS.contains(&name));
    print_metadata("pacemaker-based", words, "Cluster options of the CIB manager", &options)
}

pub fn controld(words: &[String]) -> Outcome {
    // crmsh runs this at every start, to learn which syntax the CIB has.
    if words == ["version"] {
        return print_version("pacemaker-controld", words, &["version"], CONTROLLER_VERSION_TEXT);
    }
    let options = cluster_options(|name| CONTROLLER_OPTIONS.contains(&name));
    print_metadata("pacemaker-controld", words, "Cluster options of the controller", &options)
}

pub fn fenced(words: &[String]) -> Outcome {
    let options = options(Described::FencingDevice);
    print_metadata("pacemaker-fenced", words, "Options of every fence device", &options)
}

pub fn schedulerd(words: &[String]) -> Outcome {
    let options =
        cluster_options(|name| !CIB_MANAGER_OPTIONS.contains(&name) && !CONTROLLER_OPTIONS.contains(&name));
    print_metadata("pacemaker-schedulerd", words, "Cluster options of the scheduler", &options)
}
