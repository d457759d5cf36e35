//! Finds the processes of a service: by its unit, by the environment that its agent passed on, by a pid file, or by
//! name.

use super::super::host::unit_name;
use super::files::{self, text};
use rhapsody_readiness::Candidate;
use std::collections::{BTreeMap, BTreeSet};
use std::os::unix::fs::MetadataExt;

const DESCRIPTORS_MAX: usize = 4096;
/// Bounds the search for a process's ancestors. `/proc` is not read atomically, so the parents could form a cycle.
const ANCESTORS_MAX: usize = 32;
/// Agents whose resources have no process.
const WITHOUT_PROCESS: [&str; 9] =
    ["IPaddr", "IPaddr2", "IPv6addr", "Filesystem", "symlink", "Dummy", "Stateful", "ping", "MailTo"];
/// A process with one of these as its last argument is the agent, not the service.
const ACTIONS: [&str; 8] =
    ["monitor", "status", "notify", "validate-all", "meta-data", "stop", "promote", "demote"];

pub fn has_processes(candidate: &Candidate) -> bool {
    candidate.agent.class != "ocf" || !WITHOUT_PROCESS.contains(&candidate.agent.name.as_str())
}

struct Process {
    name: String,
    parent: u32,
    cgroup: String,
    /// The value of `OCF_RESOURCE_INSTANCE`. A program that sets its process title erases it.
    resource: Option<String>,
}

impl Process {
    fn read(pid: u32) -> Option<Process> {
        let stat = text(format!("/proc/{pid}/stat"));
        let (name, fields) = stat.split_once('(')?.1.rsplit_once(')')?;
        let mut fields = fields.split_whitespace();
        fields.next().filter(|state| *state != "Z")?;
        let environment = text(format!("/proc/{pid}/environ"));
        let resource = environment.split('\0').find_map(|entry| entry.strip_prefix("OCF_RESOURCE_INSTANCE="));
        Some(Process {
            name: name.to_owned(),
            parent: fields.next()?.parse().ok()?,
            cgroup: text(format!("/proc/{pid}/cgroup")),
            resource: resource.and_then(|id| id.split(':').next()).map(str::to_owned),
        })
    }

    fn unit(&self) -> Option<&str> {
        self.cgroup.split(['/', '\n']).rfind(|part| part.ends_with(".service"))
    }
}

/// The processes of one service.
#[derive(Default)]
pub struct ServiceProcesses {
    /// The processes whose parent does not belong to the service.
    pub topmost: Vec<u32>,
    pub all: BTreeSet<u32>,
}

#[derive(Default)]
pub struct Processes(BTreeMap<u32, Process>);

impl Processes {
    pub fn read() -> Processes {
        let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
        let pids = entries.filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
        Processes(pids.filter_map(|pid| Some((pid, Process::read(pid)?))).collect())
    }

    /// Returns the processes that match `fits` while their parent does not.
    fn topmost(&self, fits: impl Fn(&Process) -> bool) -> Vec<u32> {
        let is_topmost = |process: &Process| fits(process) && !self.0.get(&process.parent).is_some_and(&fits);
        self.0.iter().filter(|(_, process)| is_topmost(process)).map(|(pid, _)| *pid).collect()
    }

    /// Finds the processes of a service.
    pub fn of_service(&self, candidate: &Candidate) -> ServiceProcesses {
        let mut topmost = if candidate.agent.class == "ocf" {
            let mut marked = self.topmost(|process| process.resource.as_ref() == Some(&candidate.id));
            marked.retain(|&pid| !arguments(pid).last().is_some_and(|last| ACTIONS.contains(&last.as_str())));
            marked.extend(
                in_pid_files(candidate).into_iter().filter(|pid| *pid > 1 && self.0.contains_key(pid)),
            );
            if marked.is_empty() { Vec::from_iter(self.by_name(candidate)) } else { marked }
        } else {
            let unit = unit_name(candidate);
            self.topmost(|process| process.unit() == Some(unit.as_str()))
        };
        topmost.sort_unstable();
        topmost.dedup();
        let belongs = |pid: &u32| {
            let lineage = std::iter::successors(Some(*pid), |pid| Some(self.0.get(pid)?.parent));
            lineage.take(ANCESTORS_MAX).any(|pid| topmost.contains(&pid))
        };
        let all = self.0.keys().copied().filter(belongs).collect();
        ServiceProcesses { topmost, all }
    }

    /// Finds the process by the agent's name, but only if the match is unique. Another instance of the program may run
    /// outside the cluster.
    fn by_name(&self, candidate: &Candidate) -> Option<u32> {
        let agent = candidate.agent.name.to_lowercase();
        let own_unit = self.0.get(&std::process::id()).and_then(Process::unit);
        let is_ours = |unit: &str| {
            unit.starts_with("rhapsody") || unit.starts_with("pacemaker") || Some(unit) == own_unit
        };
        let mut matching = self.topmost(|process| {
            process.resource.is_none()
                && process.name.starts_with(&agent)
                && process.unit().is_none_or(is_ours)
        });
        if matching.len() > 1 {
            matching.retain(|&pid| {
                let line = arguments(pid).join(" ");
                candidate
                    .parameters
                    .iter()
                    .any(|(_, value)| value.starts_with('/') && line.contains(value.as_str()))
            });
        }
        matching.first().copied().filter(|_| matching.len() == 1)
    }

    /// Returns the process that has a socket open, and its display name.
    pub fn holder(&self, inode: u64) -> Option<(u32, String)> {
        let (pid, process) = self.0.iter().find(|(pid, _)| sockets(**pid).contains(&inode))?;
        let name = &process.name;
        Some((*pid, process.unit().map_or_else(|| name.clone(), |unit| format!("{name} ({unit})"))))
    }
}

/// Reads the pid files that a parameter names, or that are in a data directory which it names.
fn in_pid_files(candidate: &Candidate) -> Vec<u32> {
    let mut paths = Vec::new();
    for (name, value) in candidate.parameters.iter().filter(|(_, value)| value.starts_with('/')) {
        if name.contains("pid") || value.ends_with(".pid") {
            paths.push(value.clone());
        } else if name.contains("data") {
            let entries = files::entries(value).unwrap_or_default().into_iter();
            paths.extend(
                entries.filter(|entry| entry.ends_with(".pid")).map(|entry| format!("{value}/{entry}")),
            );
        }
    }
    let pid = |path: &String| {
        String::from_utf8_lossy(&files::head(path, 32)?).split_whitespace().next()?.parse().ok()
    };
    paths.iter().filter_map(pid).collect()
}

pub fn arguments(pid: u32) -> Vec<String> {
    text(format!("/proc/{pid}/cmdline"))
        .split('\0')
        .filter(|argument| !argument.is_empty())
        .map(str::to_owned)
        .collect()
}

/// Resolves a link of the process, such as `exe` or `cwd`.
pub fn link(pid: u32, name: &str) -> Option<String> {
    let target = std::fs::read_link(format!("/proc/{pid}/{name}")).ok()?;
    Some(target.to_str()?.trim_end_matches(" (deleted)").to_owned())
}

/// Whether the process has this host's root directory. Paths in a container or a chroot cannot be compared.
pub fn shares_root(pid: u32) -> bool {
    let identity = |path: &str| std::fs::metadata(path).ok().map(|metadata| (metadata.dev(), metadata.ino()));
    identity(&format!("/proc/{pid}/root")) == identity("/")
}

/// Returns the targets of the process's open file descriptors.
pub fn descriptors(pid: u32) -> Vec<String> {
    let entries =
        std::fs::read_dir(format!("/proc/{pid}/fd")).into_iter().flatten().flatten().take(DESCRIPTORS_MAX);
    entries
        .filter_map(|entry| std::fs::read_link(entry.path()).ok()?.into_os_string().into_string().ok())
        .collect()
}

pub fn sockets(pid: u32) -> BTreeSet<u64> {
    descriptors(pid)
        .iter()
        .filter_map(|target| target.strip_prefix("socket:[")?.strip_suffix(']')?.parse().ok())
        .collect()
}

pub fn libraries(pid: u32) -> BTreeSet<String> {
    let maps = text(format!("/proc/{pid}/maps"));
    let paths = maps.lines().filter_map(|line| line.split_whitespace().nth(5));
    paths.filter(|path| path.ends_with(".so") || path.contains(".so.")).map(str::to_owned).collect()
}

/// The effective user id of the process.
pub fn uid(pid: u32) -> Option<u32> {
    let status = text(format!("/proc/{pid}/status"));
    status.lines().find_map(|line| line.strip_prefix("Uid:"))?.split_whitespace().nth(1)?.parse().ok()
}
