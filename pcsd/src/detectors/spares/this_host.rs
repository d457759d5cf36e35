//! Reads the facts about this node that both steps of the comparison need.

use crate::app::{App, agent_surroundings};
use crate::commands::stonith::fence_test::probe::boot_id;
use crate::detectors::probes::resources::agent_name;
use crate::local::cluster_files;
use rhapsody_cib::Cib;
use rhapsody_inspect::files;
use rhapsody_inspect::host::Host;
use rhapsody_inspect::masks::Masks;
use rhapsody_inspect::network;
use rhapsody_inspect::processes::Processes;
use rhapsody_inspect::reader::Reader;
use rhapsody_inspect::unit::units;
use rhapsody_readiness::{Candidate, Layout, has_process};
use std::collections::BTreeSet;
use std::path::PathBuf;

/// Reads files and `/proc`, so call it on a blocking thread.
pub fn read_host(app: &App, cib: &Cib) -> Host {
    let name = cluster_files::own_name(app);
    let now_ms = jiff::Timestamp::now().as_millisecond();
    let now = now_ms / 1000;
    let layout = Layout::new(cib, now);
    let reader = Reader::new(&layout.moving_paths);
    let candidates = rhapsody_readiness::candidates(cib, &name, now);
    let agents = candidates
        .iter()
        .filter_map(|candidate| Some((candidate.id.clone(), agent_file(app, candidate)?)))
        .collect();
    let (mut processes, mut sockets) = (Processes::read(), network::sockets());
    if let Some(root) = app.paths.root() {
        let foreign = processes.remove_other_hosts(root);
        sockets.retain(|socket| !foreign.contains(&socket.inode));
    }
    let services = candidates
        .iter()
        .filter(|candidate| layout.runs_on(&candidate.id, &name) && has_process(&candidate.agent))
        .map(|candidate| (candidate.id.clone(), processes.of_service(&reader, candidate)))
        .collect();
    let remote_nodes: Vec<String> =
        rhapsody_readiness::remote::nodes(cib, now).into_iter().map(|it| it.name).collect();
    // All nodes must mask the same names, and a remote one has no corosync.conf.
    let mut names = cluster_files::node_names(app);
    if !remote_nodes.is_empty() {
        let listed = rhapsody_procedures::records::nodes(cib).map(|(name, _)| name.to_owned());
        names = Vec::from_iter(listed.chain(remote_nodes.clone()).collect::<BTreeSet<_>>());
    }
    Host {
        remote_nodes,
        kills_leftovers: app.engine().capabilities().kills_leftovers,
        boot: boot_id().unwrap_or_default(),
        records: app.readiness.runs.get(&app.paths),
        secrets: agent_surroundings(&app.paths).secrets,
        masks: Masks::new(names, &layout.moving_addresses),

        units: units(&candidates),
        mounts: files::mounts(),
        name,
        now_ms,
        layout,
        reader,
        candidates,
        agents,
        processes,
        services,
        sockets,
        ..Host::default()
    }
}

/// Returns `None` for an agent that an argument selects from a shared program.
fn agent_file(app: &App, candidate: &Candidate) -> Option<PathBuf> {
    let (path, arguments) = app.agents.program(&agent_name(candidate))?;
    arguments.is_empty().then_some(path)
}
