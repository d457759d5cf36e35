//! Reads the facts about this node that both steps of the comparison need.

use super::firewall::Firewall;
use super::masks::Masks;
use super::network::{self, Socket};
use super::processes::{self, Processes, ServiceProcesses};
use crate::app::App;
use crate::cluster_files;
use crate::commands::readiness::resources::agent_name;
use rhapsody_cib::Cib;
use rhapsody_readiness::{Candidate, Layout};
use std::cell::OnceCell;
use std::collections::BTreeMap;
use std::path::PathBuf;

#[derive(Default)]
pub struct Host {
    pub name: String,
    pub layout: Layout,
    /// The primitives that may run here.
    pub candidates: Vec<Candidate>,
    /// The file of each resource's agent, if the agent has one of its own.
    pub agents: BTreeMap<String, PathBuf>,
    pub masks: Masks,
    pub processes: Processes,
    /// The processes of each service that runs here.
    pub services: BTreeMap<String, ServiceProcesses>,
    pub sockets: Vec<Socket>,
    /// Read only if a service has a port.
    pub firewall: OnceCell<Firewall>,
}

impl Host {
    /// Reads files and `/proc`, so call it on a blocking thread.
    pub fn read(app: &App, cib: &Cib) -> Host {
        let name = cluster_files::own_name(app);
        let now = rhapsody_host::unix_seconds() as i64;
        let layout = Layout::new(cib, now);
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
            .filter(|candidate| layout.runs_on(&candidate.id, &name) && processes::has_processes(candidate))
            .map(|candidate| (candidate.id.clone(), processes.of_service(candidate)))
            .collect();
        let masks = Masks::new(cluster_files::node_names(app), &layout.moving_addresses);
        let firewall = OnceCell::new();
        Host { name, layout, candidates, agents, masks, processes, services, sockets, firewall }
    }

    pub fn firewall(&self) -> &Firewall {
        self.firewall.get_or_init(Firewall::read)
    }

    pub fn listeners(&self) -> impl Iterator<Item = &Socket> {
        self.sockets.iter().filter(|socket| socket.peer.is_none())
    }

    /// The id of the service that the process belongs to.
    pub fn service_of(&self, pid: u32) -> Option<&String> {
        self.services.iter().find(|(_, service)| service.pids.contains(&pid)).map(|(id, _)| id)
    }
}

/// Returns `None` for an agent that an argument selects from a shared program.
fn agent_file(app: &App, candidate: &Candidate) -> Option<PathBuf> {
    let (path, arguments) = app.agents.program(&agent_name(candidate))?;
    arguments.is_empty().then_some(path)
}
