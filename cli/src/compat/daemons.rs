//! The names of Pacemaker's daemons, for those who ask them what options there are. What they did,
//! `rhapsody-core` does.

use super::exit::{Exit, Outcome, Problem};
use super::option_lists::{metadata, options};
use rhapsody_agents_catalog::{Described, Parameter};

const CONTROLLER: &[&str] = &[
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
const CIB: &[&str] = &["enable-acl", "cluster-ipc-limit"];

fn tell(name: &str, words: &[String], about: &str, options: &[Parameter]) -> Outcome {
    if words != ["metadata"] {
        let text = format!("{name} only prints its options here (metadata); rhapsody-core does its work");
        return Err(Problem::usage(text));
    }
    say!("{}", metadata(name, about, options).to_xml().trim_end());
    Ok(Exit::Ok)
}

/// `corosync -v`, `pacemakerd --version`: what people and programs ask before they begin.
fn tell_version(name: &str, words: &[String], asked: &[&str], versions: &str) -> Outcome {
    match words {
        [word] if asked.contains(&word.as_str()) => {
            say!("{versions} (rhapsody {})", env!("CARGO_PKG_VERSION"));
            Ok(Exit::Ok)
        }
        _ => Err(Problem::usage(format!(
            "{name} only prints its version here ({}); 'rhapsody cluster start' starts the cluster",
            asked.join(", ")
        ))),
    }
}

pub fn corosync(words: &[String]) -> Outcome {
    tell_version("corosync", words, &["-v"], "Corosync Cluster Engine, version '3.1.7'")
}

pub fn pacemakerd(words: &[String]) -> Outcome {
    tell_version("pacemakerd", words, &["--version", "-$", "--features", "-F"], "Pacemaker 3.0.2")
}

fn of_cluster(fits: impl Fn(&str) -> bool) -> Vec<Parameter> {
    options(Described::ClusterProperties).into_iter().filter(|option| fits(&option.name)).collect()
}

pub fn based(words: &[String]) -> Outcome {
    let options = of_cluster(|name| CIB.contains(&name));
    tell("pacemaker-based", words, "Cluster options of the CIB manager", &options)
}

pub fn controld(words: &[String]) -> Outcome {
    // crmsh asks this at every start, to learn which syntax the CIB has.
    if words == ["version"] {
        return tell_version("pacemaker-controld", words, &["version"], "CRM Version: 2.1.5");
    }
    let options = of_cluster(|name| CONTROLLER.contains(&name));
    tell("pacemaker-controld", words, "Cluster options of the controller", &options)
}

pub fn fenced(words: &[String]) -> Outcome {
    let options = options(Described::FencingDevice);
    tell("pacemaker-fenced", words, "Options of every fence device", &options)
}

pub fn schedulerd(words: &[String]) -> Outcome {
    let options = of_cluster(|name| !CIB.contains(&name) && !CONTROLLER.contains(&name));
    tell("pacemaker-schedulerd", words, "Cluster options of the scheduler", &options)
}
