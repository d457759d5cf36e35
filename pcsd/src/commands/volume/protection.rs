//! Judges whether a node's configuration keeps a stale copy from being promoted, and still allows a failover.

use super::survey::Reading;
use rhapsody_cib::Cib;
use rhapsody_ops::volume::{self, Mirror};
use rhapsody_procedures::volume::Handlers;
use rhapsody_reports::conditions::{Kind, quote};
use rhapsody_reports::messages::quoted;

/// Each fault has its text and its advice.
pub fn faults(cib: &Cib, mirror: &Mirror, node: &str, reading: &Reading) -> Vec<(Kind, String, String)> {
    let (name, word, defects) = (&mirror.name, quote(&mirror.name), &reading.defects);
    let config = match reading.config.clone().and_then(|it| it.ok_or(format!("it has no resource {name}"))) {
        Ok(config) => config,
        // That has a condition of its own.
        Err(_) if reading.state.is_err() => return Vec::new(),
        Err(reason) => {
            let text =
                format!("DRBD's configuration of the mirror {name} on {node} cannot be read: {reason}");
            let advice = format!("run 'drbdadm dump {word}' on {node}, and correct what it reports");
            return vec![(Kind::MirrorUnknown, text, advice)];
        }
    };
    let fencing = match reading.version {
        Some(version) => format!("'{}'", Handlers::of(version).settings()),
        None => format!(
            "'{}' for DRBD 8.4, or '{}' for DRBD 9,",
            Handlers::of(8).settings(),
            Handlers::of(9).settings()
        ),
    };
    let set = |settings: &str| {
        format!("set {settings} in the resource in DRBD's file, and run 'drbdadm adjust {word}' on {node}")
    };
    let mut faults = Vec::new();

    let mut broken = defects.of_programs.clone();
    if defects.lacks_unfencing && !agent_unfences(cib, mirror) {
        broken.push("no handler removes its constraint after a resync".to_owned());
    }
    if let Some(lack) = &config.lack_of_fencing {
        let text = format!("The mirror {name} on {node} lacks {lack}, so a stale copy can be promoted");
        faults.push((Kind::MirrorUnfenced, text, set(&fencing)));
    } else if !broken.is_empty() {
        let text =
            format!("The fencing of the mirror {name} on {node} cannot work: {}", broken.join(", and "));
        faults.push((Kind::MirrorUnfenced, text, set(&fencing)));
    }
    if !defects.missing_tools.is_empty() {
        let text = format!(
            "The fence handlers of the mirror {name} on {node} do not find this cluster's {}, so nothing fails over, \
             and a lost peer can suspend all writes",
            quoted(&defects.missing_tools)
        );
        faults.push((Kind::MirrorTools, text, set(&fencing)));
    }
    if let Some(quorum) = &config.quorum_of_all {
        let text = format!(
            "The mirror {name} on {node} has 'quorum {quorum}', which needs all of its {} hosts, so no copy is \
             promoted after one has failed",
            config.hosts.len()
        );
        let advice = match config.hosts.len() {
            2 => set(&format!("'options {{ quorum off; }}' and {fencing}")),
            _ => set("'options { quorum majority; }'"),
        };
        faults.push((Kind::MirrorQuorum, text, advice));
    }
    if !config.discarding.is_empty() {
        let settings = quoted(&config.discarding);
        let text =
            format!("The mirror {name} on {node} can drop acknowledged writes, because it has {settings}");
        let advice = "use protocol C, resource-and-stonith and after-sb-* disconnect, or acknowledge this";
        faults.push((Kind::MirrorDiscards, text, advice.to_owned()));
    }
    if !config.has_only_quorum && !reading.host.eq_ignore_ascii_case(node) {
        let text = format!(
            "The host name of {node} is {}, so the fence handler of the mirror {name} would bar the promotion on all \
             nodes",
            reading.host
        );
        let advice = format!("make 'uname -n' print {node} there, and use that in DRBD's file");
        faults.push((Kind::MirrorName, text, advice));
    }
    faults
}

fn agent_unfences(cib: &Cib, mirror: &Mirror) -> bool {
    let primitive = rhapsody_ops::resource::tree::find(cib, &mirror.id);
    let value = primitive.and_then(|it| volume::parameter(cib, it, "unfence_if_all_uptodate"));
    value.is_some_and(|value| ["true", "yes", "on", "1"].contains(&&*value.to_lowercase()))
}
