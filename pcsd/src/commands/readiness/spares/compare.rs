//! Compares a spare with the active node, to find what the spare lacks.

use super::files::{self, is_below};
use super::usage::{Kind, Need, PathUse, Usage};
use super::{Host, Usages, collect, network, packages};
use crate::auth::accounts;
use rhapsody_readiness::{Candidate, FILE_DIFFERS_FIX, Finding, warning};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::net::IpAddr;
use std::os::unix::fs::MetadataExt;

const PACKAGES_NAMED_MAX: usize = 3;

/// The result of comparing one service on one spare.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Comparison {
    /// The reasons why the start would fail.
    pub losses: Vec<String>,
    pub warnings: Vec<Finding>,
    /// True if something could not be compared.
    pub has_doubt: bool,
    /// True if the service listens on an address that the cluster moves, so that a validation without it may fail.
    pub binds_moving_address: bool,
    pub compared_files: BTreeSet<String>,
}

/// Compares this node with the active node of each service that has the same parameters on both.
pub fn all(host: &Host, usages: &Usages) -> BTreeMap<String, Comparison> {
    let foreign = || usages.values().filter(|usage| usage.node != host.name);
    let versions = packages::versions(&foreign().flat_map(|usage| usage.packages.keys().cloned()).collect());
    let is_foreign =
        |candidate: &&Candidate| usages.get(&candidate.id).is_some_and(|usage| usage.node != host.name);
    let unit_files = collect::unit_files(&host.candidates.iter().filter(is_foreign).collect::<Vec<_>>());
    let compare = |candidate: &Candidate| {
        let usage = usages.get(&candidate.id).filter(|usage| usage.node != host.name)?;
        let is_comparable = usage.parameters == collect::parameters_digest(candidate);
        let mut comparison = is_comparable.then(|| of_service(host, candidate, usage, versions.as_ref()))?;
        let local_files = unit_files.get(&candidate.id).map_or(&[][..], Vec::as_slice);
        comparison.warnings.extend(extra_drop_ins(host, &candidate.id, usage, local_files));
        Some((candidate.id.clone(), comparison))
    };
    host.candidates.iter().filter_map(compare).collect()
}

/// Warns of each drop-in of the service's unit that the active node does not have.
fn extra_drop_ins(host: &Host, id: &str, usage: &Usage, unit_files: &[String]) -> Vec<Finding> {
    let (here, active_node) = (&host.name, &usage.node);
    let is_extra = |path: &&String| {
        path.starts_with("/etc/")
            && path.ends_with(".conf")
            && !host.masks.names_a_node(path)
            && usage.paths.iter().all(|used| used.path != **path)
    };
    let finding = |path: &String| {
        let text = format!("{path} changes the unit of {id} on {here}, and is not on {active_node}");
        warning(format!("path-extra@{path}@{here}"), text, format!("make {here} and {active_node} alike"))
    };
    unit_files.iter().filter(is_extra).map(finding).collect()
}

fn of_service(
    host: &Host,
    candidate: &Candidate,
    usage: &Usage,
    versions: Option<&BTreeMap<String, String>>,
) -> Comparison {
    let id = candidate.id.as_str();
    let mut moving = host.layout.moving_addresses.iter().filter_map(|text| text.parse::<IpAddr>().ok());
    let binds_moving_address = moving.any(|address| usage.ports.iter().any(|port| port.address == address));
    let result = Comparison { has_doubt: usage.is_partial, binds_moving_address, ..Comparison::default() };
    let mut spare = Spare { host, id, usage, is_active: host.layout.runs_on(id, &host.name), result };
    let has_other_version = spare.compare_packages(versions);
    // Skip the paths named by a file that differs on this node, because its copy here may name others.
    let mut same_files: BTreeSet<&String> = BTreeSet::new();
    for used in &usage.paths {
        if used.named_by.as_ref().is_some_and(|file| !same_files.contains(file)) {
            continue;
        }
        // Another version of a program may need other libraries.
        let need = if used.kind == Kind::Library && has_other_version { Need::Doubt } else { used.need };
        spare.check_path_condition(used, has_other_version);
        if spare.compare_path(used, need) {
            same_files.insert(&used.path);
        }
    }
    spare.check_firewall();
    if !spare.is_active {
        spare.check_link(candidate);
        spare.compare_users();
        spare.check_ports();
        spare.check_servers_and_mounts();
        spare.check_address(candidate);
    }
    spare.result
}

fn parameter<'a>(candidate: &'a Candidate, name: &str) -> Option<&'a str> {
    candidate.parameters.iter().find(|(key, _)| key == name).map(|(_, value)| value.as_str())
}

/// The comparison of one service on this node, while it is computed.
struct Spare<'a> {
    host: &'a Host,
    id: &'a str,
    usage: &'a Usage,
    /// True if an instance of the clone runs here, so that nothing missing can prevent its start.
    is_active: bool,
    result: Comparison,
}

impl Spare<'_> {
    fn warn(&mut self, code: &str, subject: &str, text: String) {
        let (here, active_node) = (&self.host.name, &self.usage.node);
        self.result.warnings.push(warning(
            format!("{code}@{subject}@{here}"),
            text,
            format!("make {here} and {active_node} alike"),
        ));
    }

    /// Compares the packages. Returns whether any has another version here.
    fn compare_packages(&mut self, versions: Option<&BTreeMap<String, String>>) -> bool {
        let (host, usage, id) = (self.host, self.usage, self.id);
        let Some(versions) = versions else {
            self.result.has_doubt |= !usage.packages.is_empty();
            return !usage.packages.is_empty();
        };
        let differing: Vec<_> =
            usage.packages.iter().filter(|(name, version)| versions.get(*name) != Some(*version)).collect();
        if !differing.is_empty() {
            let named = differing.iter().take(PACKAGES_NAMED_MAX).map(|(name, active_version)| {
                let local_version = versions.get(*name).map_or("not installed", String::as_str);
                format!("{name} is {active_version} on {} and {local_version} on {}", usage.node, host.name)
            });
            let (count, named) = (differing.len(), named.collect::<Vec<_>>().join("; "));
            self.warn("package-differs", id, format!("Packages of {id} differ ({count}): {named}"));
        }
        differing.iter().any(|(name, _)| versions.contains_key(*name))
    }

    /// Compares one path. Returns whether it is a file with the same settings here.
    fn compare_path(&mut self, used: &PathUse, need: Need) -> bool {
        let (host, id, path, active_node) =
            (self.host, self.id, used.path.as_str(), self.usage.node.as_str());
        let here = host.name.as_str();
        if self.is_active && used.digests.is_empty() && used.entries.is_none() {
            return false;
        }
        let metadata = match std::fs::metadata(path) {
            Ok(metadata) => metadata,
            Err(error) => {
                let is_missing = matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory);
                let may_appear = host.layout.after_unknown.contains(id) && !is_below(path, &["/etc", "/usr"]);
                match need {
                    _ if !is_missing || may_appear || need == Need::Doubt => self.result.has_doubt = true,
                    Need::Loss if !self.is_active => self
                        .result
                        .losses
                        .push(format!("{path} is missing, which {id} uses on {active_node}")),
                    _ => self.warn(
                        "path-missing",
                        path,
                        format!("{path} is missing on {here}, and {id} uses it on {active_node}"),
                    ),
                }
                self.result.compared_files.insert(path.to_owned());
                return false;
            }
        };
        let (owner, mode) = (collect::owner(&metadata), metadata.mode() & 0o777);
        if used.kind == Kind::Program
            && mode & 0o111 == 0
            && need == Need::Loss
            && used.named_by.as_ref().is_none_or(|file| file.ends_with(".service"))
            && !self.is_active
            && !is_below(path, &["/etc"])
        {
            self.result.losses.push(format!("{path} is not executable"));
        } else if matches!(used.kind, Kind::File | Kind::Program | Kind::Directory)
            && need != Need::Doubt
            && (owner != used.owner || used.mode & !mode != 0)
        {
            let theirs = format!("{} and {:o} on {active_node}", used.owner, used.mode);
            self.warn(
                "path-access",
                path,
                format!("{path} has the owner {owner} and the mode {mode:o} on {here}, but {theirs}"),
            );
        }
        if let Some(theirs) = &used.entries {
            for name in files::entries(path).into_iter().flatten() {
                let extra = format!("{path}/{name}");
                if !theirs.contains(&name) && !host.masks.names_a_node(&name) {
                    self.warn(
                        "path-extra",
                        &extra,
                        format!(
                            "{extra} is on {here} and not on {active_node}, where {id} reads that directory"
                        ),
                    );
                }
            }
        }
        if used.digests.is_empty() {
            return false;
        }
        self.result.compared_files.insert(path.to_owned());
        let digests = files::comparable(path).map(|text| host.masks.digests(&text)).unwrap_or_default();
        if !digests.iter().zip(&used.digests).any(|(local, theirs)| local == theirs) {
            let text = format!("{path} differs between {active_node} and {here}");
            self.result.warnings.push(warning(format!("file-differs@{path}"), text, FILE_DIFFERS_FIX));
            return false;
        }
        // Paths that contain a node's name were left out, so this copy of the file names all the remaining ones too.
        true
    }

    /// Warns if a path exists here but is a damaged program or library, or a directory that cannot be written.
    fn check_path_condition(&mut self, used: &PathUse, has_other_version: bool) {
        let (path, here, active_node) = (&used.path, &self.host.name, &self.usage.node);
        let is_binary = matches!(used.kind, Kind::Program | Kind::Library) && used.digests.is_empty();
        if is_binary
            && !has_other_version
            && let Some(bytes) = std::fs::metadata(path)
                .ok()
                .map(|metadata| metadata.len())
                .filter(|bytes| *bytes != used.bytes)
        {
            let text = format!("{path} has {bytes} bytes on {here}, but {} on {active_node}", used.bytes);
            self.warn("program-differs", path, text);
        }
        if used.is_writable
            && let Some(state) = files::unwritable(path)
        {
            let text = format!(
                "The file system of {path} is {state} on {here}, and {} uses it on {active_node}",
                self.id
            );
            self.warn("path-unwritable", path, text);
        }
    }

    fn check_firewall(&mut self) {
        let (host, usage, id) = (self.host, self.usage, self.id);
        for port in usage.ports.iter().filter(|port| !port.is_closed && !port.address.is_loopback()) {
            if host.firewall().closes(port.is_tcp, port.number) {
                let (here, active_node) = (&host.name, &usage.node);
                let text = format!(
                    "The firewall of {here} seems to close the {port} of {id}, unlike that of {active_node}"
                );
                self.warn("port-closed", &format!("{id}:{}", port.number), text);
            }
        }
    }

    /// Checks that a symlink resource can create its link. Without `backup_suffix`, the agent replaces no existing
    /// file.
    fn check_link(&mut self, candidate: &Candidate) {
        let layout = &self.host.layout;
        let Some(link) = parameter(candidate, "link").filter(|_| candidate.agent.name == "symlink") else {
            return;
        };
        let directory = files::parent(link);
        if is_below(directory, &layout.moving_paths) || layout.after_unknown.contains(self.id) {
            return;
        }
        let real = |path: &str| std::fs::canonicalize(path).ok();
        if real(&format!("{directory}/")).is_none() {
            self.result.losses.push(format!("{directory} is missing, where {} makes its link", self.id));
        } else if real(link)
            .is_some_and(|existing| Some(existing) != parameter(candidate, "target").and_then(real))
            && parameter(candidate, "backup_suffix").is_none_or(str::is_empty)
        {
            self.result.losses.push(format!("{link} exists, and is not the link of {}", self.id));
        }
    }

    /// Compares the service's accounts. Their numeric ids matter only for files on storage that moves between nodes.
    fn compare_users(&mut self) {
        let (usage, here) = (self.usage, self.host.name.as_str());
        let has_storage = self.host.layout.after_mount.contains(self.id) || !usage.mounts.is_empty();
        for user in &usage.users {
            let (name, active_node) = (&user.name, &usage.node);
            let Some((uid, gid)) = accounts::user_ids(name) else {
                self.result.losses.push(format!("the user {name} does not exist"));
                continue;
            };
            let groups = accounts::groups_of(name);
            if has_storage && uid != user.uid {
                let theirs = user.uid;
                self.result.losses.push(format!(
                    "{name} has the uid {uid}, but {theirs} on {active_node}, where it writes the data"
                ));
            } else if has_storage && gid != user.gid {
                self.warn(
                    "user-differs",
                    name,
                    format!("{name} has the gid {gid} on {here}, but {} on {active_node}", user.gid),
                );
            } else if let Some(group) = user.groups.iter().find(|group| !groups.contains(group)) {
                self.warn(
                    "user-differs",
                    name,
                    format!("{name} is in the group {group} on {active_node}, but not on {here}"),
                );
            }
        }
    }

    /// Checks that no other program listens on the service's ports here.
    fn check_ports(&mut self) {
        let (host, usage, id) = (self.host, self.usage, self.id);
        let mut reported = BTreeSet::new();
        for port in &usage.ports {
            let conflicting = host.sockets.iter().find(|socket| {
                (socket.peer, socket.is_tcp, socket.local.port()) == (None, port.is_tcp, port.number)
                    && network::overlap(socket.local.ip(), port.address)
                    && !port.beside.contains(&socket.local.ip())
            });
            let Some(conflicting) = conflicting.filter(|_| reported.insert((port.is_tcp, port.number)))
            else {
                continue;
            };
            match host
                .processes
                .holder(conflicting.inode)
                .map(|(pid, program)| (pid, host.service_of(pid), program))
            {
                // systemd may listen in order to pass the socket on.
                None | Some((1, ..)) => self.result.has_doubt = true,
                // A constraint may move the other resource away.
                Some((_, Some(other), _)) => self.warn(
                    "port-shared",
                    id,
                    format!("{id} needs the {port}, which {other} has on {}", host.name),
                ),
                Some((_, None, program)) => {
                    self.result.losses.push(format!("its {port} is taken by {program}"))
                }
            }
        }
    }

    /// Checks the local servers and mounts that the service uses and the cluster does not manage.
    fn check_servers_and_mounts(&mut self) {
        let (host, usage, id) = (self.host, self.usage, self.id);
        let (here, active_node) = (&host.name, &usage.node);
        for (&port, server) in &usage.servers {
            if !host
                .sockets
                .iter()
                .any(|socket| socket.is_tcp && socket.peer.is_none() && socket.local.port() == port)
            {
                let text = format!(
                    "{id} is connected to {server} at port {port} of {active_node}, and nothing listens there on {here}"
                );
                self.warn("local-server", &format!("{id}:{port}"), text);
            }
        }
        let mounts = if usage.mounts.is_empty() { BTreeMap::new() } else { collect::mounts() };
        for point in usage.mounts.iter().filter(|point| !mounts.contains_key(*point)) {
            self.warn(
                "not-mounted",
                point,
                format!("{id} uses the mount {point} on {active_node}, and {here} lacks it"),
            );
        }
    }

    /// Checks that this node has an interface for the address of an IP resource.
    fn check_address(&mut self, candidate: &Candidate) {
        let (host, id) = (self.host, self.id);
        let parameter = |name| parameter(candidate, name);
        let configured =
            parameter("ip").or(parameter("ipv6addr")).filter(|_| candidate.agent.name.starts_with("IP"));
        let Some(address) = configured.and_then(|text| text.parse::<IpAddr>().ok()) else { return };
        let interface = parameter("nic").and_then(|name| name.split(':').next());
        let may_appear = host.layout.after_unknown.contains(id);
        match interface {
            Some(name) if !network::has_interface(name) && !may_appear => {
                self.result.losses.push(format!("the interface {name} does not exist"))
            }
            _ if network::is_on_link(address) => {}
            None if !may_appear && !address.is_loopback() => self.warn(
                "no-network",
                id,
                format!("No interface of {} is up in the network of {address}", host.name),
            ),
            _ => self.result.has_doubt = true,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::usage::{Account, Port};
    use super::*;
    use rhapsody_scheduler::config::Agent;

    fn service(parameters: &[(&str, &str)]) -> Candidate {
        Candidate {
            id: "svc".to_owned(),
            agent: Agent { class: "ocf".into(), provider: Some("heartbeat".into()), name: "Dummy".into() },
            parameters: parameters
                .iter()
                .map(|(name, value)| (name.to_string(), value.to_string()))
                .collect(),
            meta: Vec::new(),
            is_single: true,
        }
    }

    fn host(name: &str) -> Host {
        Host { name: name.to_owned(), ..Host::default() }
    }

    #[test]
    fn a_missing_file_is_a_loss_unless_it_moves_along_or_its_configuration_differs() {
        let svc = service(&[("program", "/bin/sh")]);
        let mut usage = collect::of_service(&host("n1"), &svc, &[], &BTreeMap::new());
        let sound = of_service(&host("n2"), &svc, &usage, None);
        assert!(sound.losses.is_empty() && sound.warnings.is_empty() && !sound.has_doubt);
        usage.paths[0].path = "/bin/no-such-program".to_owned();
        let losses = of_service(&host("n2"), &svc, &usage, None).losses;
        assert_eq!(losses, ["/bin/no-such-program is missing, which svc uses on n1"]);
        usage.paths[0].named_by = Some("/etc/other.conf".to_owned());
        assert!(of_service(&host("n2"), &svc, &usage, None).losses.is_empty());
        let mut active = host("n1");
        active.layout.moving_paths.push("/bin".to_owned());
        assert!(collect::of_service(&active, &svc, &[], &BTreeMap::new()).paths.is_empty());
    }

    #[test]
    fn a_taken_port_is_a_loss_and_so_is_another_uid_with_shared_storage() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let number = listener.local_addr().unwrap().port();
        let port =
            Port { is_tcp: true, address: [0, 0, 0, 0].into(), number, beside: Vec::new(), is_closed: false };
        let user = Account { name: "root".to_owned(), uid: 4711, gid: 0, groups: Vec::new() };
        let usage = Usage { ports: vec![port], users: vec![user], ..Usage::default() };
        let mut spare =
            Host { sockets: network::sockets(), processes: super::super::Processes::read(), ..host("n2") };
        let losses = of_service(&spare, &service(&[]), &usage, None).losses;
        assert!(losses.len() == 1 && losses[0].contains(&format!("port {number} is taken")), "{losses:?}");
        spare.layout.moving_addresses.push("0.0.0.0".to_owned());
        assert!(of_service(&spare, &service(&[]), &usage, None).binds_moving_address);
        spare.layout.after_mount.insert("svc".to_owned());
        assert!(of_service(&spare, &service(&[]), &usage, None).losses[0].contains("4711"));
    }

    #[test]
    fn a_drop_in_that_only_the_spare_has_gets_a_warning() {
        let files = ["/lib/systemd/system/a.service", "/run/a.service.d/b.conf", "/etc/a.service.d/c.conf"];
        let found = extra_drop_ins(&host("n2"), "svc", &Usage::default(), &files.map(str::to_owned));
        let ids: Vec<&str> = found.iter().map(|finding| finding.id.as_str()).collect();
        assert_eq!(ids, ["path-extra@/etc/a.service.d/c.conf@n2"]);
    }

    #[test]
    fn a_program_of_another_size_gets_a_warning() {
        let svc = service(&[("program", "/bin/sh")]);
        let mut usage = collect::of_service(&host("n1"), &svc, &[], &BTreeMap::new());
        usage.paths[0].bytes += 1;
        assert_eq!(of_service(&host("n2"), &svc, &usage, None).warnings[0].id, "program-differs@/bin/sh@n2");
    }

    #[test]
    fn a_link_needs_its_directory_and_a_free_name() {
        let losses = |link: &str, suffix: &str| {
            let mut svc = service(&[("link", link), ("target", "/dev/null"), ("backup_suffix", suffix)]);
            svc.agent.name = "symlink".into();
            of_service(&host("n2"), &svc, &Usage::default(), None).losses.concat()
        };
        assert!(losses("/bin/sh", "").contains("is not the link"));
        assert!(losses("/no-such-directory/link", "").contains("is missing"));
        assert_eq!(losses("/bin/sh", ".old") + &losses("/bin/no-such-link", ""), "");
    }
}
