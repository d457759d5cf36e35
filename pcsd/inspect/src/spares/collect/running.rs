//! Collects what the processes of a service use: programs, libraries, devices, ports, local servers and accounts.

use super::paths::is_configuration;
use super::{Collector, VOLATILE_DIRECTORIES};
use crate::containers::Container;
use crate::files::is_below;
use crate::host::Host;
use crate::network::Protocol;
use crate::processes::{self, ServiceProcesses};
use crate::settings;
use crate::spares::local_data;
use crate::spares::usage::{Account, Need, PathKind, PathUse, Port};
use rhapsody_host::accounts;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// The most processes of one service that are inspected.
const PROCESSES_MAX: usize = 64;
/// The start of the range from which the kernel picks ports at random.
const FIRST_EPHEMERAL_PORT: u16 = 32768;
const COMMAND_DIRECTORIES: [&str; 4] = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin"];
/// systemd creates these users when a unit starts.
const DYNAMIC_UIDS: RangeInclusive<u32> = 61184..=65519;

impl Collector<'_> {
    pub(super) fn add_processes(&mut self, service: &ServiceProcesses, container: Option<&Container>) {
        let host = self.host;
        self.is_in_process = true;
        let pids = || inspected(service);
        let sockets_by_pid: BTreeMap<u32, BTreeSet<u64>> =
            pids().map(|pid| (pid, processes::sockets(pid))).collect();
        let sockets: BTreeSet<u64> = sockets_by_pid.values().flatten().copied().collect();
        self.usage.ports = ports_of(host, &sockets);
        self.add_local_servers(&sockets);

        for (&pid, inodes) in &sockets_by_pid {
            // Inspect only the topmost processes and listeners. The others are workers, or jobs that happen to be
            // running.
            let listens = host.listeners().any(|socket| inodes.contains(&socket.inode));
            if (listens || service.topmost.contains(&pid)) && processes::shares_root(pid) {
                self.add_process(pid);
            }
        }

        // The uid of a process in a container says nothing about the accounts of this host.
        let uids: BTreeSet<u32> =
            pids().filter(|pid| processes::shares_root(*pid)).filter_map(processes::uid).collect();
        self.usage.users = uids.into_iter().filter_map(|uid| account(host, uid)).collect();
        let pids: Vec<u32> = pids().collect();
        self.usage.doubts.extend(local_data::finding(host, &self.candidate.id, &pids, container));
    }

    fn add_process(&mut self, pid: u32) {
        let arguments = processes::arguments(pid);
        let Some((program, need)) = self.program_of(pid, &arguments) else { return };
        self.add(&program, need, None);
        // A unit that names the program has recorded it already.
        self.usage.programs.insert(program.clone());
        for named in settings::named_paths(&arguments.join(" "), None) {
            self.add(&named.path, Need::Loss, None);
        }
        self.add_default_paths(program.rsplit('/').next().unwrap_or_default());

        for (_, path) in processes::descriptors(pid) {
            if path.starts_with("/dev/") {
                self.add(&path, Need::Warning, None);
            } else {
                self.add_further_file(&path);
            }
        }
        if let Some(directory) = processes::link(pid, "cwd") {
            self.add(&directory, Need::Warning, None);
        }
        let exe = processes::link(pid, "exe");
        for (path, is_deleted) in processes::mapped_files(pid) {
            let is_code = processes::is_library(&path) || exe.as_ref() == Some(&path);
            if is_below(&path, &VOLATILE_DIRECTORIES) || path.starts_with("/memfd:") || self.is_skipped(&path)
            {
                continue;
            } else if is_deleted && is_code {
                self.usage.deleted = Some(path.clone());
            }
            if processes::is_library(&path) {
                self.record(&self.with_soname(path), PathKind::Library, Need::Loss, None);
            } else {
                self.add_further_file(&path);
            }
        }
    }

    /// The program of a process. It is needed for certain only under a name that stays the same across versions, such as
    /// `/usr/bin/python3`.
    fn program_of(&self, pid: u32, arguments: &[String]) -> Option<(String, Need)> {
        let reader = &self.host.reader;
        if let Some(called) =
            arguments.first().filter(|name| reader.metadata(name).is_some_and(|file| file.is_file()))
        {
            return Some((called.clone(), Need::Loss));
        }
        let exe = processes::link(pid, "exe")?;
        let name = arguments.first().and_then(|first| first.split([' ', ':']).next()).unwrap_or_default();
        let mut in_path = COMMAND_DIRECTORIES.into_iter().map(|directory| format!("{directory}/{name}"));
        let called = in_path.find(|path| reader.entry(path).is_ok_and(|entry| entry.target == exe));
        Some(called.map_or((exe, Need::Warning), |called| (called, Need::Loss)))
    }

    /// Returns the library's path by its soname, if that exists. A program links to `libx.so.1`, but the kernel shows
    /// `libx.so.1.2.3`.
    fn with_soname(&self, path: String) -> String {
        let Some((name, version)) = path.split_once(".so.") else { return path };
        let by_soname = format!("{name}.so.{}", version.split('.').next().unwrap_or_default());
        if self.host.reader.entry(&by_soname).is_ok() { by_soname } else { path }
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

fn inspected(service: &ServiceProcesses) -> impl Iterator<Item = u32> {
    service.topmost.iter().chain(&service.pids).copied().take(PROCESSES_MAX)
}

/// The fixed ports on which a service listens.
pub(super) fn ports(host: &Host, service: &ServiceProcesses) -> Vec<Port> {
    ports_of(host, &inspected(service).flat_map(processes::sockets).collect())
}

fn ports_of(host: &Host, inodes: &BTreeSet<u64>) -> Vec<Port> {
    let mut ports = Vec::new();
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
        if !ports.contains(&port) {
            ports.push(port);
        }
    }
    ports
}

/// Returns the account, unless it is root or one that systemd creates, and so exists on any spare.
fn account(host: &Host, uid: u32) -> Option<Account> {
    let name =
        host.look_up(|| accounts::name_of(uid)).filter(|_| uid != 0 && !DYNAMIC_UIDS.contains(&uid))?;
    let (_, gid) = host.look_up(|| accounts::user_ids(&name))?;
    Some(Account { groups: host.look_up(|| accounts::groups_of(&name)), name, uid, gid })
}
