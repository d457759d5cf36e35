//! Collects, on the active node, the files, accounts, ports and packages that each service uses.

use super::super::host::unit_name;
use super::files::{self, is_below, parent};
use super::usage::{Account, Kind, Need, PathUse, Port, Usage};
use super::{Host, Usages, network, packages, processes};
use crate::auth::accounts;
use rhapsody_readiness::Candidate;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::Metadata;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::Path;

const PATHS_MAX: usize = 600;
const PROCESSES_MAX: usize = 64;
/// The start of the range from which the kernel picks ports at random.
const EPHEMERAL_PORTS: u16 = 32768;
/// systemd creates these users when a unit starts.
const DYNAMIC_UIDS: std::ops::RangeInclusive<u32> = 61184..=65519;
/// The contents of these directories are created at boot, or by the service.
const VOLATILE: [&str; 7] = ["/run", "/var/run", "/var/lock", "/tmp", "/var/tmp", "/var/cache", "/dev/shm"];
/// These describe the node or a process, not the service.
const IGNORED: &str = "/proc /sys /dev/pts /dev/fd /dev/stdin /dev/stdout /dev/stderr /etc/hostname /etc/hosts \
    /etc/machine-id /etc/passwd /etc/shadow /etc/group /etc/resolv.conf /etc/fstab /etc/mtab";
const PACKAGED: [&str; 10] = [
    "/usr/bin",
    "/usr/sbin",
    "/usr/lib",
    "/usr/lib64",
    "/usr/libexec",
    "/usr/share",
    "/bin",
    "/sbin",
    "/lib",
    "/lib64",
];
const CONFIGURATION: [&str; 2] = ["/etc", "/usr/local/etc"];
/// Outside the packaged and configuration directories, only programs and files with these endings count as installed.
/// Other files are assumed to be the service's state.
const INSTALLED_ENDINGS: &str =
    "conf cnf cfg ini toml yaml yml properties env pem crt key py pl rb js sh jar";
const SCRIPT_ENDINGS: [&str; 5] = [".py", ".pl", ".rb", ".js", ".sh"];
const STATE_ENDINGS: [&str; 4] = ["pid", "log", "lock", "state"];
const NETWORK_FILE_SYSTEMS: [&str; 8] =
    ["nfs", "nfs4", "cifs", "smb3", "ceph", "fuse.glusterfs", "gfs2", "ocfs2"];

/// Describes each service whose first active node is this one.
pub fn all(host: &Host) -> Usages {
    let is_first = |candidate: &&Candidate| {
        host.layout.active.get(&candidate.id).and_then(|nodes| nodes.first()) == Some(&host.name)
    };
    let services: Vec<&Candidate> = host.candidates.iter().filter(is_first).collect();
    let (units, mounts) = (unit_files(&services), mounts());
    let mut usages = Usages::new();
    for candidate in services {
        let unit_files = units.get(&candidate.id).map_or(&[][..], Vec::as_slice);
        usages.insert(candidate.id.clone(), of_service(host, candidate, unit_files, &mounts));
    }
    let code_paths = |usage: &Usage| -> Vec<String> {
        let is_code =
            |used: &&PathUse| matches!(used.kind, Kind::Program | Kind::Library) && used.need == Need::Loss;
        usage.paths.iter().filter(is_code).map(|used| used.path.clone()).collect()
    };
    let owners = packages::owners(&usages.values().flat_map(code_paths).collect());
    let versions = packages::versions(&owners.values().cloned().collect()).unwrap_or_default();
    for usage in usages.values_mut() {
        let names = code_paths(usage).into_iter().filter_map(|path| owners.get(packages::without_usr(&path)));
        usage.packages = names.filter_map(|name| Some((name.clone(), versions.get(name)?.clone()))).collect();
    }
    usages
}

pub fn parameters_digest(candidate: &Candidate) -> String {
    files::digest(&format!("{:?}", candidate.parameters))
}

/// Each mount point with the type of its file system.
pub fn mounts() -> BTreeMap<String, String> {
    let entry = |line: &str| {
        let mut fields = line.split(' ').skip(1);
        Some((fields.next()?.replace("\\040", " "), fields.next()?.to_owned()))
    };
    files::text("/proc/self/mounts").lines().filter_map(entry).collect()
}

/// The unit file and the drop-ins of each resource that is a unit.
pub fn unit_files(candidates: &[&Candidate]) -> BTreeMap<String, Vec<String>> {
    let units: Vec<&&Candidate> =
        candidates.iter().filter(|candidate| candidate.agent.class != "ocf").collect();
    let names: Vec<String> = units.iter().map(|candidate| unit_name(candidate)).collect();
    let shown = packages::output("systemctl", &["show", "--property=Id,FragmentPath,DropInPaths"], &names);
    let blocks: Vec<&str> = shown.as_deref().unwrap_or_default().trim().split("\n\n").collect();
    let paths = |block: &str| -> Vec<String> {
        files::named_in(block, None).into_iter().map(|(path, _)| path).collect()
    };
    let pairs = units.iter().zip(&blocks).filter(|_| blocks.len() == units.len());
    pairs.map(|(unit, block)| (unit.id.clone(), paths(block))).collect()
}

/// Describes one service, from its unit, its parameters, its processes and its agent.
pub fn of_service(
    host: &Host,
    candidate: &Candidate,
    unit_files: &[String],
    mounts: &BTreeMap<String, String>,
) -> Usage {
    let usage =
        Usage { node: host.name.clone(), parameters: parameters_digest(candidate), ..Usage::default() };
    let skipped = IGNORED.split(' ').map(str::to_owned).chain(host.layout.moving_paths.clone()).collect();
    let mut collector = Collector { host, mounts, skipped, usage };
    collector.add_unit(unit_files);
    collector.add_parameters(candidate);
    match host.services.get(&candidate.id).filter(|service| !service.all.is_empty()) {
        Some(service) => collector.add_processes(service),
        None => {
            let is_oneshot = unit_files.iter().any(|path| files::text(path).contains("Type=oneshot"));
            collector.usage.is_partial |= processes::has_processes(candidate) && !is_oneshot;
        }
    }
    if let Some(agent) = host.agents.get(&candidate.id).and_then(|path| path.to_str()) {
        collector.add_with_contents(agent, Need::Doubt);
    }
    collector.usage
}

pub fn owner(metadata: &Metadata) -> String {
    accounts::name_of(metadata.uid()).unwrap_or_else(|| metadata.uid().to_string())
}

struct Collector<'a> {
    host: &'a Host,
    mounts: &'a BTreeMap<String, String>,
    /// Paths that are not compared, with all below them.
    skipped: Vec<String>,
    usage: Usage,
}

impl Collector<'_> {
    fn add_unit(&mut self, unit_files: &[String]) {
        let created_by_systemd = [("StateDirectory=", "/var/lib"), ("LogsDirectory=", "/var/log")];
        for line in unit_files.iter().map(files::text).collect::<Vec<_>>().join("\n").lines() {
            for (key, root) in created_by_systemd {
                let names = line.strip_prefix(key).unwrap_or_default().split_whitespace();
                self.skipped.extend(names.map(|name| format!("{root}/{name}")));
            }
        }
        for path in unit_files.iter().filter(|path| !is_below(path, &VOLATILE)) {
            self.add_with_contents(path, Need::Warning);
        }
    }

    fn add_parameters(&mut self, candidate: &Candidate) {
        for (name, value) in &candidate.parameters {
            if candidate.agent.name == "Filesystem" && name == "device" {
                self.add_mount_source(value);
                continue;
            }
            for (path, _) in files::named_in(value, None) {
                if !is_below(&path, &VOLATILE) {
                    self.add(&path, Need::Loss, None);
                } else if !is_below(&path, &self.skipped) {
                    let directory = if Path::new(&path).is_dir() { &path } else { parent(&path) };
                    self.record(directory, Kind::Directory, Need::Doubt, None);
                }
            }
        }
    }

    fn add_mount_source(&mut self, source: &str) {
        let link_by = |kind: &str, prefixes: [&str; 2]| {
            let name = prefixes.iter().find_map(|prefix| source.strip_prefix(prefix))?;
            Some(format!("/dev/disk/by-{kind}/{}", name.trim().trim_matches('"')))
        };
        let path = link_by("uuid", ["UUID=", "-U"])
            .or(link_by("label", ["LABEL=", "-L"]))
            .unwrap_or(source.to_owned());
        match std::fs::metadata(&path).ok().filter(|_| path.starts_with('/')) {
            Some(_) if self.is_skipped(&path) => {}
            Some(metadata) => {
                let kind = if metadata.is_dir() { Kind::Directory } else { Kind::Device };
                self.record(&path, kind, Need::Loss, None);
            }
            // The source is not a local path. It may be the export of a file server.
            None => self.usage.is_partial = true,
        }
    }

    fn add_processes(&mut self, service: &processes::ServiceProcesses) {
        let host = self.host;
        let pids = || service.topmost.iter().chain(&service.all).copied().take(PROCESSES_MAX);
        let sockets: BTreeMap<u32, BTreeSet<u64>> =
            pids().map(|pid| (pid, processes::sockets(pid))).collect();
        self.add_sockets(&sockets.values().flatten().copied().collect());
        // Inspect only the topmost processes and listeners. The others are workers, or jobs that happen to be running.
        let listens = |pid: &u32| {
            host.sockets.iter().any(|socket| socket.peer.is_none() && sockets[pid].contains(&socket.inode))
        };
        for pid in sockets.keys().copied().filter(|pid| service.topmost.contains(pid) || listens(pid)) {
            if processes::shares_root(pid) {
                self.add_process(pid);
            } else {
                self.usage.is_partial = true;
            }
        }
        let uids: BTreeSet<u32> = pids().filter_map(processes::uid).collect();
        let account = |uid: u32| {
            let name = accounts::name_of(uid).filter(|_| uid != 0 && !DYNAMIC_UIDS.contains(&uid))?;
            let (_, gid) = accounts::user_ids(&name)?;
            Some(Account { groups: accounts::groups_of(&name), name, uid, gid })
        };
        self.usage.users = uids.into_iter().filter_map(account).collect();
    }

    fn add_process(&mut self, pid: u32) {
        let arguments = processes::arguments(pid);
        // Prefer the name by which the program was called, such as `python3`, because it stays the same across
        // versions.
        let called =
            arguments.first().filter(|name| name.starts_with('/') && Path::new(name).is_file()).cloned();
        let Some(program) = called.or_else(|| processes::link(pid, "exe")) else { return };
        self.add(&program, Need::Loss, None);
        for (path, _) in files::named_in(&arguments.join(" "), None) {
            self.add(&path, Need::Loss, None);
        }
        let name = program.rsplit('/').next().unwrap_or_default();
        let has_configuration =
            |used: &PathUse| is_below(&used.path, &CONFIGURATION) && !used.path.starts_with("/etc/systemd");
        if !self.usage.paths.iter().any(has_configuration) {
            self.add(&format!("/etc/{name}/{name}.conf"), Need::Warning, None);
            self.add(&format!("/etc/{name}.conf"), Need::Warning, None);
        }
        // A program's state directory is often compiled in, so that no file names it.
        self.add(&format!("/var/lib/{name}"), Need::Warning, None);
        let devices = processes::descriptors(pid).into_iter().filter(|path| path.starts_with("/dev/"));
        for path in devices.chain(processes::link(pid, "cwd")) {
            self.add(&path, Need::Warning, None);
        }
        for path in processes::libraries(pid) {
            // Use the library's soname: a program links to `libx.so.1`, but the kernel shows `libx.so.1.2.3`.
            let short = path.split_once(".so.").map(|(name, version)| {
                format!("{name}.so.{}", version.split('.').next().unwrap_or_default())
            });
            let path = short.filter(|soname| Path::new(soname).exists()).unwrap_or(path);
            if !self.is_skipped(&path) && !is_below(&path, &VOLATILE) {
                self.record(&path, Kind::Library, Need::Loss, None);
            }
        }
    }

    fn add_sockets(&mut self, inodes: &BTreeSet<u64>) {
        let host = self.host;
        let listeners = || host.sockets.iter().filter(|socket| socket.peer.is_none());
        let foreign = |is_tcp: bool, port: u16| {
            listeners().filter(move |socket| {
                (socket.is_tcp, socket.local.port()) == (is_tcp, port) && !inodes.contains(&socket.inode)
            })
        };
        for listener in listeners()
            .filter(|socket| inodes.contains(&socket.inode) && socket.local.port() < EPHEMERAL_PORTS)
        {
            let beside =
                foreign(listener.is_tcp, listener.local.port()).map(|other| other.local.ip()).collect();
            let (is_tcp, address, number) = (listener.is_tcp, listener.local.ip(), listener.local.port());
            let port =
                Port { is_tcp, address, number, beside, is_closed: host.firewall().closes(is_tcp, number) };
            if !self.usage.ports.contains(&port) {
                self.usage.ports.push(port);
            }
        }
        let peers = host
            .sockets
            .iter()
            .filter(|socket| inodes.contains(&socket.inode))
            .filter_map(|socket| socket.peer);
        let ports: BTreeSet<u16> =
            peers.filter(|peer| peer.ip().is_loopback()).map(|peer| peer.port()).collect();
        for port in ports {
            if let Some(name) =
                foreign(true, port).next().and_then(|socket| self.outside_server(socket.inode))
            {
                self.usage.servers.insert(port, name);
            }
        }
    }

    /// The name of the program that has this socket, unless the cluster runs it.
    fn outside_server(&self, inode: u64) -> Option<String> {
        let (pid, name) = self.host.processes.holder(inode)?;
        self.host.service_of(pid).is_none().then_some(name)
    }

    fn is_skipped(&self, path: &str) -> bool {
        let real = std::fs::canonicalize(path).unwrap_or_default();
        is_below(path, &self.skipped) || is_below(&real.to_string_lossy(), &self.skipped)
    }

    /// Adds a path that the service refers to. `need` applies to installed files. A directory gets only a warning,
    /// because the service could create it at its start.
    fn add(&mut self, path: &str, need: Need, named_by: Option<&str>) {
        let Ok(metadata) = std::fs::metadata(path) else { return };
        if self.is_skipped(path) || self.host.masks.names_a_node(path) || self.has(path) {
            return;
        }
        let (kind, is_program) = (metadata.file_type(), metadata.mode() & 0o111 != 0);
        let ending = path.rsplit_once('.').map_or("", |(_, ending)| ending);
        let is_installed = is_below(path, &CONFIGURATION)
            || is_below(path, &PACKAGED)
            || (!path.starts_with("/var/")
                && (is_program || INSTALLED_ENDINGS.split(' ').any(|installed| installed == ending)));
        if kind.is_socket() {
            if network::bound_to(path).first().is_some_and(|&inode| self.outside_server(inode).is_some()) {
                self.record(path, Kind::Socket, Need::Warning, named_by);
            }
        } else if is_below(path, &VOLATILE) {
            // A volatile path is irrelevant to a spare.
        } else if kind.is_block_device() || kind.is_char_device() {
            self.record(path, Kind::Device, need, named_by);
        } else if kind.is_dir() {
            self.add_directory(path, named_by);
        } else if !is_installed || STATE_ENDINGS.contains(&ending) {
            self.record(parent(path), Kind::Directory, Need::Warning, named_by);
        } else if self.record(path, if is_program { Kind::Program } else { Kind::File }, need, named_by)
            && !is_below(path, &PACKAGED)
        {
            self.add_contents(path, !is_program);
        }
    }

    fn add_directory(&mut self, path: &str, named_by: Option<&str>) {
        let is_listed = is_below(parent(path), &CONFIGURATION) && !is_below(path, &["/etc/ssl", "/etc/pki"]);
        if !self.record(path, Kind::Directory, Need::Warning, named_by) || !is_listed {
            return;
        }
        let entries = files::entries(path);
        if let Some(last) = self.usage.paths.last_mut() {
            last.entries = entries.clone();
        }
        // Subdirectories count only where a file names them.
        for file in entries.into_iter().flatten().map(|name| format!("{path}/{name}")) {
            if Path::new(&file).is_file() {
                self.add(&file, Need::Warning, named_by);
            }
        }
    }

    /// Adds a unit file or an agent, whose contents matter in any directory.
    fn add_with_contents(&mut self, path: &str, need: Need) {
        if self.record(path, Kind::File, need, None) {
            self.add_contents(path, need != Need::Doubt);
        }
    }

    /// Adds the digests of the file that was recorded last and, with `names_paths`, the paths that it names.
    fn add_contents(&mut self, path: &str, names_paths: bool) {
        let (Some(text), Some(last)) = (files::comparable(path), self.usage.paths.last_mut()) else { return };
        last.digests = self.host.masks.digests(&text);
        // A file that was found only by listing a directory may be unused, and so may the paths in it.
        // A script may name paths that it creates, or never uses.
        let is_script = SCRIPT_ENDINGS.iter().any(|ending| path.ends_with(ending));
        let is_used = (last.need == Need::Loss && !is_script) || path.ends_with(".service");
        for (named, is_optional) in
            files::named_in(&text, Some(parent(path))).into_iter().filter(|_| names_paths)
        {
            self.add(&named, if is_used && !is_optional { Need::Loss } else { Need::Warning }, Some(path));
        }
    }

    fn has(&self, path: &str) -> bool {
        self.usage.paths.iter().any(|known| known.path == path)
    }

    /// Records a path. Returns false if it is already recorded, does not exist, or exceeds the limit.
    fn record(&mut self, path: &str, kind: Kind, need: Need, named_by: Option<&str>) -> bool {
        let is_full = self.usage.paths.len() >= PATHS_MAX;
        self.usage.is_partial |= is_full;
        let Some(metadata) = std::fs::metadata(path).ok().filter(|_| !is_full && !self.has(path)) else {
            return false;
        };
        let mount = self.mounts.iter().rfind(|(point, _)| Path::new(path).starts_with(point));
        let shared = mount.filter(|(_, kind)| NETWORK_FILE_SYSTEMS.contains(&kind.as_str()));
        self.usage.mounts.extend(shared.map(|(point, _)| point.clone()));
        self.usage.paths.push(PathUse {
            path: path.to_owned(),
            kind,
            need,
            named_by: named_by.map(str::to_owned),
            owner: owner(&metadata),
            mode: metadata.mode() & 0o777,
            bytes: metadata.len(),
            is_writable: kind == Kind::Directory
                && !is_below(path, &["/etc", "/usr"])
                && files::unwritable(path).is_none(),
            digests: Vec::new(),
            entries: None,
        });
        true
    }
}
