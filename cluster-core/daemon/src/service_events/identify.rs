//! Finds the main processes of a service. It uses only the present state of the machine, so it also finds a service
//! that another program has started.

use procfs_core::FromRead;
use procfs_core::process::Stat;
use rhapsody_host::Process;
use rustix::fs::{Mode, OFlags, open};
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

/// Pid files are looked for in /run and in its direct subdirectories.
const RUN_DEPTH_MAX: usize = 2;
const DIRECTORY_ENTRIES_MAX: usize = 500;
const ENVIRONMENT_BYTES_MAX: u64 = 256 << 10;
/// The kernel keeps this much of a program's name.
const NAME_BYTES_MAX: usize = 15;
const ANCESTORS_MAX: usize = 64;
const PID_FILE_BYTES_MAX: u64 = 32;
/// /proc counts the start time of a process in ticks of 10 ms since the boot.
const MS_PER_TICK: u64 = 10;

/// The facts about a service that come from the configuration.
pub struct Service {
    /// The agent's name, in lower case.
    agent: String,
    /// Parameters that name a pid file, or a directory in /run.
    paths: Vec<PathBuf>,
    /// When the monitor began, in ticks since the boot. Younger processes are not watched, because they may be
    /// short-lived children of the monitor.
    monitor_began_tick: u64,
}

impl Service {
    pub fn new<'a>(agent: &str, params: impl Iterator<Item = (&'a str, &'a str)>) -> Service {
        Service {
            agent: agent.to_lowercase(),
            monitor_began_tick: crate::clock::mono_ms() / MS_PER_TICK,
            paths: params.filter_map(|(name, value)| runtime_path(name, value)).collect(),
        }
    }
}

/// The value of a parameter, if it looks like a pid file or a path in /run. /var/run is changed to /run.
fn runtime_path(name: &str, value: &str) -> Option<PathBuf> {
    let value = value.strip_prefix("/var").filter(|rest| rest.starts_with("/run/")).unwrap_or(value);
    let is_match = name.contains("pid") || value.ends_with(".pid") || value.starts_with("/run/");
    (is_match && !value.is_empty()).then(|| value.into())
}

/// A process that may be the main process of a service.
#[derive(Clone)]
pub struct Candidate {
    pub process: Process,
    pub name: String,
    parent: u32,
    /// The resource whose agent has started it, from `OCF_RESOURCE_INSTANCE` in its environment. It is also `None` for
    /// a program that has overwritten its environment to set its process title.
    resource: Option<String>,
    /// The pid file by which it was found.
    pid_file: Option<PathBuf>,
    /// The exit status in the format of `wait`, if it is a zombie.
    pub status: Option<i32>,
}

impl Candidate {
    /// Reads a process from /proc, even if it is a zombie.
    pub fn read(pid: u32) -> Option<Candidate> {
        let stat = Stat::from_file(format!("/proc/{pid}/stat")).ok()?;
        Some(Candidate {
            process: Process { pid, started: stat.starttime },
            parent: stat.ppid.try_into().ok()?,
            resource: None,
            pid_file: None,
            status: stat.exit_code.filter(|_| stat.state == 'Z'),
            name: stat.comm,
        })
    }

    /// A daemon removes its pid file when it stops cleanly.
    pub fn has_removed_pid_file(&self) -> bool {
        self.pid_file.as_ref().is_some_and(|file| !file.exists())
    }
}

/// The daemons and pid files of the machine.
pub struct Inventory {
    /// The processes whose parent is one of the [`adopter_pids`].
    daemons: Vec<Candidate>,
    pid_files: Vec<PathBuf>,
}

impl Inventory {
    pub fn read() -> Inventory {
        let adopters = adopter_pids();
        let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
        let daemons = entries
            .filter_map(|entry| Candidate::read(entry.file_name().to_str()?.parse().ok()?))
            .filter(|candidate| adopters.contains(&candidate.parent))
            .map(|daemon| Candidate { resource: owning_resource(daemon.process.pid), ..daemon });
        Inventory { daemons: daemons.collect(), pid_files: pid_files(Path::new("/run"), RUN_DEPTH_MAX) }
    }

    /// The processes of a resource that were running before its monitor began.
    ///
    /// These are the processes in the pid files that its parameters name, and the daemons that have inherited the
    /// resource's id from its agent. Only if that finds none are they guessed from the names of programs and pid files.
    pub fn main_processes(&self, resource: &str, service: &Service) -> Vec<Candidate> {
        let mut candidates = self.by_configured_paths(&service.paths);
        candidates.extend(
            self.daemons.iter().filter(|daemon| daemon.resource.as_deref() == Some(resource)).cloned(),
        );
        let predates_monitor =
            |candidate: &Candidate| candidate.process.started <= service.monitor_began_tick;
        if !candidates.iter().any(predates_monitor) {
            candidates = self.by_name(resource, &service.agent);
        }
        candidates.retain(predates_monitor);
        candidates
    }

    /// The processes in the pid files that `paths` lead to. A path may be that of a pid file, the name of a pid file
    /// in /run, or a directory in /run that contains pid files.
    fn by_configured_paths(&self, paths: &[PathBuf]) -> Vec<Candidate> {
        let in_run = self.pid_files.iter().filter(|file| {
            paths.iter().any(|path| file.ends_with(path) || file.parent() == Some(path.as_path()))
        });
        let files = paths.iter().filter(|path| path.is_absolute()).chain(in_run);
        files.filter_map(|file| read_pid_file(file)).collect()
    }

    /// The processes whose name or pid file equals the resource's id, or begins with the agent's name.
    fn by_name(&self, resource: &str, agent: &str) -> Vec<Candidate> {
        let agent = agent.get(..NAME_BYTES_MAX).unwrap_or(agent);
        let matches_name = |name: &str| name == resource || name.to_lowercase().starts_with(agent);
        let files = self.pid_files.iter().filter(|file| {
            file.with_extension("").iter().any(|component| component.to_str().is_some_and(matches_name))
        });
        let daemons =
            self.daemons.iter().filter(|daemon| daemon.resource.is_none() && matches_name(&daemon.name));
        files.filter_map(|file| read_pid_file(file)).chain(daemons.cloned()).collect()
    }
}

/// The processes that may have adopted a daemon: init, and the ancestors of the core, which may be subreapers.
fn adopter_pids() -> Vec<u32> {
    let this_process = Candidate::read(std::process::id());
    let lineage = std::iter::successors(this_process, |child| Candidate::read(child.parent));
    lineage.take(ANCESTORS_MAX).map(|process| process.parent).filter(|pid| *pid > 0).chain([1]).collect()
}

/// The resource that a process has in the environment that it inherited from an agent.
fn owning_resource(pid: u32) -> Option<String> {
    let environment = read_head(format!("/proc/{pid}/environ").as_ref(), ENVIRONMENT_BYTES_MAX)?;
    environment.split('\0').find_map(|entry| entry.strip_prefix("OCF_RESOURCE_INSTANCE=")).map(str::to_owned)
}

fn pid_files(directory: &Path, depth: usize) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in fs::read_dir(directory).into_iter().flatten().flatten().take(DIRECTORY_ENTRIES_MAX) {
        let path = entry.path();
        if path.extension().is_some_and(|extension| extension == "pid") {
            files.push(path);
        } else if depth > 1 && entry.file_type().is_ok_and(|kind| kind.is_dir()) {
            files.extend(pid_files(&path, depth - 1));
        }
    }
    files
}

fn read_pid_file(path: &Path) -> Option<Candidate> {
    let text = read_head(path, PID_FILE_BYTES_MAX)?;
    let candidate = Candidate::read(text.split_ascii_whitespace().next()?.parse().ok()?)?;
    Some(Candidate { pid_file: Some(path.to_owned()), ..candidate })
}

/// The beginning of a regular file. A service's user may put a FIFO or a link to a device in place of its pid file.
fn read_head(path: &Path, bytes_max: u64) -> Option<String> {
    path.symlink_metadata().ok().filter(fs::Metadata::is_file)?;
    let file = open(path, OFlags::CLOEXEC | OFlags::NOFOLLOW | OFlags::NONBLOCK, Mode::empty()).ok()?;
    let mut bytes = Vec::new();
    File::from(file).take(bytes_max).read_to_end(&mut bytes).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A daemon that has run since the boot. `resource` is its `OCF_RESOURCE_INSTANCE`.
    fn daemon(pid: u32, name: &str, resource: Option<&str>) -> Candidate {
        Candidate {
            process: Process { pid, started: 0 },
            name: name.into(),
            parent: 1,
            resource: resource.map(Into::into),
            pid_file: None,
            status: None,
        }
    }

    #[test]
    fn the_environment_takes_precedence_over_names() {
        let mut child_of_monitor = daemon(4, "logger", Some("db"));
        child_of_monitor.process.started = u64::MAX;
        let daemons = vec![
            daemon(1, "redis-server", None),
            daemon(2, "redis-server", Some("cache")),
            daemon(3, "java", Some("shop")),
            child_of_monitor,
        ];
        let inventory = Inventory { daemons, pid_files: Vec::new() };
        for (resource, agent, expected) in [
            ("db", "redis", &[1][..]),
            ("cache", "redis", &[2]),
            ("shop", "tomcat", &[3]),
            ("d", "Dummy", &[]),
        ] {
            let candidates = inventory.main_processes(resource, &Service::new(agent, std::iter::empty()));
            let pids: Vec<u32> = candidates.iter().map(|candidate| candidate.process.pid).collect();
            assert_eq!(pids, expected, "{resource}");
        }
    }

    #[test]
    fn a_pid_file_begins_with_a_pid() {
        let pid = std::process::id();
        let temp = tempfile::tempdir().unwrap();
        let file = temp.path().join("service.pid");
        for (text, expected) in
            [(&*format!(" {pid}\r\n/data\n"), Some(pid)), ("", None), ("-1", None), ("self", None)]
        {
            fs::write(&file, text).unwrap();
            assert_eq!(read_pid_file(&file).map(|candidate| candidate.process.pid), expected, "{text:?}");
        }
    }
}
