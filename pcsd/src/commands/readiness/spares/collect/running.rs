//! Collects what the processes of a service use: programs, libraries, devices, ports, local servers and accounts.

use super::paths::is_configuration;
use super::{Collector, VOLATILE_DIRECTORIES};
use crate::auth::accounts;
use crate::commands::readiness::spares::files::is_below;
use crate::commands::readiness::spares::network::Protocol;
use crate::commands::readiness::spares::processes::{self, ServiceProcesses};
use crate::commands::readiness::spares::settings;
use crate::commands::readiness::spares::usage::{Account, Kind, Need, PathUse, Port};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::path::Path;

/// The most processes of one service that are inspected.
const PROCESSES_MAX: usize = 64;
/// The start of the range from which the kernel picks ports at random.
const FIRST_EPHEMERAL_PORT: u16 = 32768;
/// systemd creates these users when a unit starts.
const DYNAMIC_UIDS: RangeInclusive<u32> = 61184..=65519;

impl Collector<'_> {
    pub(super) fn add_processes(&mut self, service: &ServiceProcesses) {
        let host = self.host;
        let pids = || service.topmost.iter().chain(&service.pids).copied().take(PROCESSES_MAX);
        let sockets_by_pid: BTreeMap<u32, BTreeSet<u64>> =
            pids().map(|pid| (pid, processes::sockets(pid))).collect();
        let sockets: BTreeSet<u64> = sockets_by_pid.values().flatten().copied().collect();
        self.add_ports(&sockets);
        self.add_local_servers(&sockets);

        for (&pid, inodes) in &sockets_by_pid {
            // Inspect only the topmost processes and listeners. The others are workers, or jobs that happen to be
            // running.
            let listens = host.listeners().any(|socket| inodes.contains(&socket.inode));
            if !listens && !service.topmost.contains(&pid) {
                continue;
            }
            if processes::shares_root(pid) {
                self.add_process(pid);
            } else {
                self.usage.is_partial = true;
            }
        }

        let uids: BTreeSet<u32> = pids().filter_map(processes::uid).collect();
        self.usage.users = uids.into_iter().filter_map(account).collect();
    }

    fn add_process(&mut self, pid: u32) {
        let arguments = processes::arguments(pid);
        // Prefer the name by which the program was called, such as `python3`, because it stays the same across
        // versions.
        let called_as =
            arguments.first().filter(|name| name.starts_with('/') && Path::new(name).is_file()).cloned();
        let Some(program) = called_as.or_else(|| processes::link(pid, "exe")) else { return };
        self.add(&program, Need::Loss, None);
        for named in settings::named_paths(&arguments.join(" "), None) {
            self.add(&named.path, Need::Loss, None);
        }
        self.add_default_paths(program.rsplit('/').next().unwrap_or_default());

        let devices = processes::descriptors(pid).into_iter().filter(|path| path.starts_with("/dev/"));
        for path in devices.chain(processes::link(pid, "cwd")) {
            self.add(&path, Need::Warning, None);
        }
        for path in processes::libraries(pid).into_iter().map(with_soname) {
            if !self.is_skipped(&path) && !is_below(&path, &VOLATILE_DIRECTORIES) {
                self.record(&path, Kind::Library, Need::Loss, None);
            }
        }
    }

    /// Adds the usual configuration file and state directory of the program `name`. They are often compiled in, so that
    /// nothing names them.
    fn add_default_paths(&mut self, name: &str) {
        let configures_program =
            |used: &PathUse| is_configuration(&used.path) && !used.path.starts_with("/etc/systemd");
        if !self.usage.paths.iter().any(configures_program) {
            self.add(&format!("/etc/{name}/{name}.conf"), Need::Warning, None);
            self.add(&format!("/etc/{name}.conf"), Need::Warning, None);
        }
        self.add(&format!("/var/lib/{name}"), Need::Warning, None);
    }

    /// Adds the fixed ports on which the sockets with these inodes listen.
    fn add_ports(&mut self, inodes: &BTreeSet<u64>) {
        let host = self.host;
        for listener in host.listeners().filter(|socket| inodes.contains(&socket.inode)) {
            let (protocol, number) = (listener.protocol, listener.local.port());
            if number >= FIRST_EPHEMERAL_PORT {
                continue;
            }
            let other_programs = host
                .listeners()
                .filter(|other| other.has_port(protocol, number) && !inodes.contains(&other.inode));
            let port = Port {
                is_tcp: protocol == Protocol::Tcp,
                address: listener.local.ip(),
                number,
                beside: other_programs.map(|other| other.local.ip()).collect(),
                is_closed: host.firewall().closes(protocol, number),
            };
            if !self.usage.ports.contains(&port) {
                self.usage.ports.push(port);
            }
        }
    }

    /// Adds the servers outside the cluster to which the sockets with these inodes are connected over loopback.
    fn add_local_servers(&mut self, inodes: &BTreeSet<u64>) {
        let host = self.host;
        let peers = host
            .sockets
            .iter()
            .filter(|socket| inodes.contains(&socket.inode))
            .filter_map(|socket| socket.peer);
        let ports: BTreeSet<u16> =
            peers.filter(|peer| peer.ip().is_loopback()).map(|peer| peer.port()).collect();
        for port in ports {
            let listener = host
                .listeners()
                .find(|socket| socket.has_port(Protocol::Tcp, port) && !inodes.contains(&socket.inode));
            if let Some(name) = listener.and_then(|socket| self.outside_server(socket.inode)) {
                self.usage.servers.insert(port, name);
            }
        }
    }

    /// The name of the program that has this socket, unless the cluster runs it.
    pub(super) fn outside_server(&self, inode: u64) -> Option<String> {
        let (pid, name) = self.host.processes.holder(inode)?;
        self.host.service_of(pid).is_none().then_some(name)
    }
}

/// Returns the account, unless it is root or one that systemd creates, and so exists on any spare.
fn account(uid: u32) -> Option<Account> {
    let name = accounts::name_of(uid).filter(|_| uid != 0 && !DYNAMIC_UIDS.contains(&uid))?;
    let (_, gid) = accounts::user_ids(&name)?;
    Some(Account { groups: accounts::groups_of(&name), name, uid, gid })
}

/// Returns the library's path by its soname, if that exists. A program links to `libx.so.1`, but the kernel shows
/// `libx.so.1.2.3`.
fn with_soname(path: String) -> String {
    let Some((name, version)) = path.split_once(".so.") else { return path };
    let major = version.split('.').next().unwrap_or_default();
    let by_soname = format!("{name}.so.{major}");
    if Path::new(&by_soname).exists() { by_soname } else { path }
}
