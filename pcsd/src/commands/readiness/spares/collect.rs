//! Collects, on the active node, the files, accounts, ports and packages that each service uses.

mod paths;
mod running;

use super::files::{self, is_below, parent};
use super::usage::{Kind, Need, PathUse, Usage};
use super::{Host, Usages, masks, packages, processes, programs, settings};
use crate::commands::readiness::units::{pair_with_properties, unit_name};
use rhapsody_readiness::Candidate;
use std::collections::BTreeMap;
use std::path::Path;

/// The contents of these directories are created at boot, or by the service.
const VOLATILE_DIRECTORIES: [&str; 7] =
    ["/run", "/var/run", "/var/lock", "/tmp", "/var/tmp", "/var/cache", "/dev/shm"];
/// These describe the node or a process, not the service.
const IGNORED_PATHS: [&str; 16] = [
    "/proc",
    "/sys",
    "/dev/pts",
    "/dev/fd",
    "/dev/stdin",
    "/dev/stdout",
    "/dev/stderr",
    "/etc/hostname",
    "/etc/hosts",
    "/etc/machine-id",
    "/etc/passwd",
    "/etc/shadow",
    "/etc/group",
    "/etc/resolv.conf",
    "/etc/fstab",
    "/etc/mtab",
];
/// The settings of a unit that name directories which systemd creates, each with their parent directory.
const CREATED_BY_SYSTEMD: [(&str, &str); 2] =
    [("StateDirectory=", "/var/lib"), ("LogsDirectory=", "/var/log")];

/// Describes each service whose first active node is this one.
pub fn describe_services(host: &Host) -> Usages {
    let is_first_here = |candidate: &&Candidate| {
        host.layout.active.get(&candidate.id).and_then(|nodes| nodes.first()) == Some(&host.name)
    };
    let services: Vec<&Candidate> = host.candidates.iter().filter(is_first_here).collect();
    let files_by_unit = unit_files(&services);
    let mounts = files::mounts();
    let mut usages = Usages::new();
    for candidate in services {
        let unit_files = files_by_unit.get(&candidate.id).map_or(&[][..], Vec::as_slice);
        usages.insert(candidate.id.clone(), describe_service(host, candidate, unit_files, &mounts));
    }
    add_packages(&mut usages);
    usages
}

/// Adds the packages of the programs and libraries. The package manager is queried for all services at once.
fn add_packages(usages: &mut Usages) {
    let owners = packages::owners(&usages.values().flat_map(required_code).collect());
    let names = owners.iter().flat_map(BTreeMap::values).cloned().collect();
    let versions = packages::versions(&names).unwrap_or_default();
    for usage in usages.values_mut() {
        record_packages(usage, owners.as_ref(), &versions);
    }
}

/// Records the packages of one service. If a query for them has failed, the usage is partial, so that no spare counts as
/// alike.
pub fn record_packages(
    usage: &mut Usage,
    owners: Option<&BTreeMap<String, String>>,
    versions: &BTreeMap<String, String>,
) {
    let code = required_code(usage);
    let Some(owners) = owners else {
        usage.is_partial |= !code.is_empty();
        return;
    };
    for name in code.iter().filter_map(|path| owners.get(packages::without_usr(path))) {
        match versions.get(name) {
            Some(version) => _ = usage.packages.insert(name.clone(), version.clone()),
            None => usage.is_partial = true,
        }
    }
}

/// The programs and libraries without which the service cannot start.
fn required_code(usage: &Usage) -> Vec<String> {
    let is_required_code =
        |used: &&PathUse| matches!(used.kind, Kind::Program | Kind::Library) && used.need == Need::Loss;
    usage.paths.iter().filter(is_required_code).map(|used| used.path.clone()).collect()
}

pub fn parameters_digest(candidate: &Candidate) -> String {
    masks::digest(&format!("{:?}", candidate.parameters))
}

/// The unit file and the drop-ins of each resource that is a unit, by the resource's id.
pub fn unit_files(candidates: &[&Candidate]) -> BTreeMap<String, Vec<String>> {
    let units: Vec<&Candidate> =
        candidates.iter().copied().filter(|candidate| candidate.agent.class != "ocf").collect();
    let names: Vec<String> = units.iter().map(|candidate| unit_name(candidate)).collect();
    let options = ["show", "--property=Id,FragmentPath,DropInPaths"];
    let output = programs::output("systemctl", &options, &names).unwrap_or_default();
    let mut files_by_unit = BTreeMap::new();
    for (candidate, properties) in pair_with_properties(units, &output) {
        let paths: Vec<String> =
            settings::named_paths(properties, None).into_iter().map(|named| named.path).collect();
        files_by_unit.insert(candidate.id.clone(), paths);
    }
    files_by_unit
}

/// Describes one service, from its unit, its parameters, its processes and its agent.
pub fn describe_service(
    host: &Host,
    candidate: &Candidate,
    unit_files: &[String],
    mounts: &BTreeMap<String, String>,
) -> Usage {
    let usage =
        Usage { node: host.name.clone(), parameters: parameters_digest(candidate), ..Usage::default() };
    let skipped =
        IGNORED_PATHS.into_iter().map(str::to_owned).chain(host.layout.moving_paths.clone()).collect();
    let mut collector = Collector { host, mounts, skipped, usage };
    collector.add_unit(unit_files);
    collector.add_parameters(candidate);
    match host.services.get(&candidate.id).filter(|service| !service.pids.is_empty()) {
        Some(service) => collector.add_processes(service),
        None => {
            let is_oneshot = unit_files.iter().any(|path| files::text(path).contains("Type=oneshot"));
            collector.usage.is_partial |= processes::has_processes(candidate) && !is_oneshot;
        }
    }
    if let Some(agent) = host.agents.get(&candidate.id).and_then(|path| path.to_str()) {
        collector.add_agent(agent);
    }
    collector.usage
}

/// Builds the usage of one service.
struct Collector<'a> {
    host: &'a Host,
    /// The type of the file system at each mount point.
    mounts: &'a BTreeMap<String, String>,
    /// Paths that are not compared, with all below them.
    skipped: Vec<String>,
    usage: Usage,
}

impl Collector<'_> {
    fn add_unit(&mut self, unit_files: &[String]) {
        for text in unit_files.iter().map(files::text) {
            self.skipped.extend(directories_created_by_systemd(&text));
        }
        for path in unit_files.iter().filter(|path| !is_below(path, &VOLATILE_DIRECTORIES)) {
            self.add_unit_file(path);
        }
    }

    fn add_parameters(&mut self, candidate: &Candidate) {
        for (name, value) in &candidate.parameters {
            if candidate.agent.name == "Filesystem" && name == "device" {
                self.add_mount_source(value);
                continue;
            }
            for path in settings::named_paths(value, None).into_iter().map(|named| named.path) {
                if !is_below(&path, &VOLATILE_DIRECTORIES) {
                    self.add(&path, Need::Loss, None);
                } else if !is_below(&path, &self.skipped) {
                    // The service creates a volatile file such as its pid file, but perhaps not the directory.
                    let directory = if Path::new(&path).is_dir() { &path } else { parent(&path) };
                    self.record(directory, Kind::Directory, Need::Doubt, None);
                }
            }
        }
    }

    /// Adds the `device` of a Filesystem resource.
    fn add_mount_source(&mut self, source: &str) {
        let path = mount_source_path(source);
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
}

fn directories_created_by_systemd(unit_text: &str) -> Vec<String> {
    let mut directories = Vec::new();
    for line in unit_text.lines() {
        for (setting, root) in CREATED_BY_SYSTEMD {
            let names = line.strip_prefix(setting).unwrap_or_default().split_whitespace();
            directories.extend(names.map(|name| format!("{root}/{name}")));
        }
    }
    directories
}

/// Translates a source that is given by its UUID or label, as for mount(8), into the link that udev creates for it.
fn mount_source_path(source: &str) -> String {
    let link_by = |kind: &str, prefixes: [&str; 2]| {
        let name = prefixes.iter().find_map(|prefix| source.strip_prefix(prefix))?;
        Some(format!("/dev/disk/by-{kind}/{}", name.trim().trim_matches('"')))
    };
    let link = link_by("uuid", ["UUID=", "-U"]).or_else(|| link_by("label", ["LABEL=", "-L"]));
    link.unwrap_or_else(|| source.to_owned())
}
