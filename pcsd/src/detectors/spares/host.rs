//! Reads the facts about this node that both steps of the comparison need.

use super::containers::commands::{self, Commands};
use super::files;
use super::firewall::Firewall;
use super::masks::Masks;
use super::network::{self, Socket};
use super::processes::{Processes, ServiceProcesses};
use super::reader::{Metadata, Reader};
use super::runs::Records;
use super::unit::{Unit, units};
use crate::app::{App, agent_surroundings};
use crate::auth::accounts::{self, Lookup, LookupError};
use crate::commands::stonith::fence_test::probe::boot_id;
use crate::detectors::probes::resources::agent_name;
use crate::local::cluster_files;
use rhapsody_cib::Cib;
use rhapsody_readiness::{Candidate, Layout, has_process};
use rhapsody_reports::conditions::{Condition, Kind};
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

#[derive(Default)]
pub struct Host {
    pub name: String,
    pub boot: String,
    pub remote_nodes: Vec<String>,
    pub now_ms: i64,
    /// The engine ends what the stop of a unit leaves in its cgroup.
    pub kills_leftovers: bool,
    pub layout: Layout,
    pub reader: Reader,
    pub records: Arc<Records>,
    /// The directory of the secrets.
    pub secrets: PathBuf,
    /// The primitives that may run here.
    pub candidates: Vec<Candidate>,
    /// The file of each resource's agent, if the agent has one of its own.
    pub agents: BTreeMap<String, PathBuf>,
    pub units: BTreeMap<String, Unit>,
    /// Read only if a unit is examined for a container.
    pub commands: OnceCell<BTreeMap<String, Commands>>,
    /// The type of the file system at each mount point.
    pub mounts: BTreeMap<String, String>,
    pub masks: Masks,
    pub processes: Processes,
    /// The processes of each service that runs here.
    pub services: BTreeMap<String, ServiceProcesses>,
    pub sockets: Vec<Socket>,
    /// Read only if a service has a port.
    pub firewall: OnceCell<Firewall>,
    pub install_times: OnceCell<Vec<i64>>,
    /// The first lookup of an account that has failed. What was found about this host is then incomplete.
    pub failed_lookup: OnceCell<LookupError>,
}

impl Host {
    /// Reads files and `/proc`, so call it on a blocking thread.
    pub fn read(app: &App, cib: &Cib) -> Host {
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

    /// The finding about a path that has not answered since the last call, while the service `id` was examined.
    pub fn unanswered_path(&self, id: &str) -> Option<Condition> {
        let (path, here) = (self.reader.take_unanswered().pop_first()?, &self.name);
        let text = format!("{path}, which {id} uses, does not answer on {here}");
        Some(Kind::PathHangs.says(text).item(path).on(here).fix(format!("repair its file system on {here}")))
    }

    /// Runs a lookup of accounts, unless one has failed, because each could take its whole timeout.
    pub fn look_up<T: Default>(&self, lookup: impl FnOnce() -> Lookup<T>) -> T {
        if self.failed_lookup.get().is_some() {
            return T::default();
        }
        lookup().map_err(|error| self.failed_lookup.set(error)).unwrap_or_default()
    }

    /// The name of a file's owner, or the uid if it has none.
    pub fn owner(&self, metadata: &Metadata) -> String {
        self.look_up(|| accounts::name_of(metadata.uid())).unwrap_or_else(|| metadata.uid().to_string())
    }

    /// The point and the type of the innermost mount that has the path.
    pub fn mount_of(&self, path: &str) -> Option<(&String, &String)> {
        self.mounts.iter().rfind(|(point, _)| files::is_below(path, &[point]))
    }

    /// Whether the service's unit has written the file while it started, and so would do that on any node.
    pub fn is_written_by_start(&self, id: &str, path: &str) -> bool {
        let Some(unit) = self.units.get(id) else { return false };
        self.reader
            .metadata(path)
            .is_some_and(|it| it.is_file() && unit.starting_ms.contains(&it.written_ms()))
    }

    pub fn commands(&self) -> &BTreeMap<String, Commands> {
        self.commands.get_or_init(|| commands::read(&self.candidates))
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
