//! Finds the main processes of a service. It uses only the present state of the machine, so it also finds a service
//! that another program has started.

use rhapsody_host::Process;
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

const RUN_DEPTH_MAX: usize = 2;
const DIRECTORY_ENTRIES_MAX: usize = 500;
const ENVIRONMENT_BYTES_MAX: u64 = 256 << 10;
/// The kernel keeps this much of a program's name.
const NAME_BYTES_MAX: usize = 15;
const ANCESTORS_MAX: usize = 64;
const PID_FILE_BYTES_MAX: u64 = 32;
// The numbers of fields in /proc/PID/stat; see proc_pid_stat(5).
const STAT_STATE: usize = 3;
const STAT_PARENT: usize = 4;
const STAT_START_TIME: usize = 22;
const STAT_EXIT_CODE: usize = 52;

/// The facts about a service that come from the configuration.
pub struct Service {
    /// The agent's name, in lower case.
    agent: String,
    /// Parameters that name a pid file, or a directory in /run.
    paths: Vec<PathBuf>,
    /// Processes that start after this clock tick may belong to the monitor.
    monitored_at: u64,
}

impl Service {
    pub fn new<'a>(agent: &str, params: impl Iterator<Item = (&'a str, &'a str)>) -> Service {
        let path = |(name, value): (&str, &str)| {
            let value = value.strip_prefix("/var").filter(|rest| rest.starts_with("/run/")).unwrap_or(value);
            (name.contains("pid") || value.ends_with(".pid") || value.starts_with("/run/"))
                .then(|| value.into())
        };
        let now = rustix::time::clock_gettime(rustix::time::ClockId::Boottime);
        // /proc counts the start time of a process in ticks of 10 ms.
        let monitored_at = now.tv_sec as u64 * 100 + now.tv_nsec as u64 / 10_000_000;
        let paths = params.filter(|(_, value)| !value.is_empty()).filter_map(path).collect();
        Service { agent: agent.to_lowercase(), paths, monitored_at }
    }
}

#[derive(Clone)]
pub struct Candidate {
    pub process: Process,
    pub name: String,
    parent: u32,
    /// The resource whose agent has started it. A program that sets its process title erases this.
    resource: Option<String>,
    pid_file: Option<PathBuf>,
    /// The exit status in the format of `wait`, if it is a zombie.
    pub status: Option<i32>,
}

impl Candidate {
    /// Reads a process from /proc, even if it is a zombie.
    pub fn read(pid: u32) -> Option<Candidate> {
        let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        let (name, fields) = stat.split_once('(')?.1.rsplit_once(')')?;
        // The text after the name begins with the state.
        let field = |number: usize| fields.split_ascii_whitespace().nth(number - STAT_STATE);
        let process = Process { pid, started: field(STAT_START_TIME)?.parse().ok()? };
        let status = field(STAT_EXIT_CODE)
            .filter(|_| field(STAT_STATE) == Some("Z"))
            .and_then(|status| status.parse().ok());
        Some(Candidate {
            process,
            name: name.to_owned(),
            parent: field(STAT_PARENT)?.parse().ok()?,
            resource: None,
            pid_file: None,
            status,
        })
    }

    /// A daemon removes its pid file when it stops cleanly.
    pub fn has_removed_pid_file(&self) -> bool {
        self.pid_file.as_ref().is_some_and(|file| !file.exists())
    }
}

/// The daemons and pid files of the machine.
pub struct Inventory {
    daemons: Vec<Candidate>,
    pid_files: Vec<PathBuf>,
}

impl Inventory {
    pub fn read() -> Inventory {
        // A daemon is adopted by init, or by a subreaper among the ancestors of the core.
        let ancestors =
            std::iter::successors(Candidate::read(std::process::id()), |c| Candidate::read(c.parent));
        let adopters: Vec<u32> =
            ancestors.take(ANCESTORS_MAX).map(|c| c.parent).filter(|pid| *pid > 0).chain([1]).collect();
        let pids = fs::read_dir("/proc").into_iter().flatten().flatten();
        let daemons = pids
            .filter_map(|entry| Candidate::read(entry.file_name().to_str()?.parse().ok()?))
            .filter(|candidate| adopters.contains(&candidate.parent))
            .map(|daemon| Candidate { resource: owning_resource(daemon.process.pid), ..daemon });
        Inventory { daemons: daemons.collect(), pid_files: pid_files(Path::new("/run"), RUN_DEPTH_MAX) }
    }

    /// Pid files in the parameters and the agent's environment identify a process. Without them, names are compared.
    pub fn main_processes(&self, resource: &str, service: &Service) -> Vec<Candidate> {
        let in_run = self.pid_files.iter().filter(|file| {
            service.paths.iter().any(|path| file.ends_with(path) || file.parent() == Some(path))
        });
        let configured = service.paths.iter().filter(|path| path.is_absolute()).chain(in_run);
        let mut candidates: Vec<_> = configured.filter_map(|file| read_pid_file(file)).collect();
        candidates.extend(
            self.daemons.iter().filter(|daemon| daemon.resource.as_deref() == Some(resource)).cloned(),
        );
        let is_older = |candidate: &Candidate| candidate.process.started <= service.monitored_at;
        if !candidates.iter().any(is_older) {
            candidates = self.by_name(resource, &service.agent);
        }
        candidates.retain(is_older);
        candidates
    }

    fn by_name(&self, resource: &str, agent: &str) -> Vec<Candidate> {
        let agent = agent.get(..NAME_BYTES_MAX).unwrap_or(agent);
        let matches_name = |name: &str| name == resource || name.to_lowercase().starts_with(agent);
        let files = self.pid_files.iter();
        let files = files.filter(|file| {
            file.with_extension("").iter().any(|component| component.to_str().is_some_and(matches_name))
        });
        let daemons =
            self.daemons.iter().filter(|daemon| daemon.resource.is_none() && matches_name(&daemon.name));
        files.filter_map(|file| read_pid_file(file)).chain(daemons.cloned()).collect()
    }
}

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
    let candidate =
        Candidate::read(read_head(path, PID_FILE_BYTES_MAX)?.split_ascii_whitespace().next()?.parse().ok()?)?;
    Some(Candidate { pid_file: Some(path.to_owned()), ..candidate })
}

/// The beginning of a regular file. A service's user may put a FIFO or a link to a device in place of its pid file.
fn read_head(path: &Path, bytes_max: u64) -> Option<String> {
    use rustix::fs::{Mode, OFlags, open};
    path.symlink_metadata().ok().filter(fs::Metadata::is_file)?;
    let file = open(path, OFlags::CLOEXEC | OFlags::NOFOLLOW | OFlags::NONBLOCK, Mode::empty()).ok()?;
    let mut bytes = Vec::new();
    File::from(file).take(bytes_max).read_to_end(&mut bytes).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_environment_takes_precedence_over_names() {
        let daemons = [
            (1, "redis-server", None, 0),
            (2, "redis-server", Some("cache"), 0),
            (3, "java", Some("shop"), 0),
            (4, "logger", Some("db"), u64::MAX),
        ];
        let daemons = daemons.map(|(pid, name, resource, started)| Candidate {
            process: Process { pid, started },
            name: name.into(),
            parent: 1,
            resource: resource.map(Into::into),
            pid_file: None,
            status: None,
        });
        let inventory = Inventory { daemons: daemons.into(), pid_files: Vec::new() };
        for (resource, agent, expected) in [
            ("db", "redis", &[1][..]),
            ("cache", "redis", &[2]),
            ("shop", "tomcat", &[3]),
            ("d", "Dummy", &[]),
        ] {
            let found = inventory.main_processes(resource, &Service::new(agent, std::iter::empty()));
            assert_eq!(found.iter().map(|c| c.process.pid).collect::<Vec<_>>(), expected, "{resource}");
        }
    }

    #[test]
    fn a_pid_file_begins_with_a_pid() {
        let own = std::process::id();
        let temp = tempfile::tempdir().unwrap();
        let file = temp.path().join("service.pid");
        for (text, expected) in
            [(&*format!(" {own}\r\n/data\n"), Some(own)), ("", None), ("-1", None), ("self", None)]
        {
            fs::write(&file, text).unwrap();
            assert_eq!(read_pid_file(&file).map(|found| found.process.pid), expected, "{text:?}");
        }
    }
}
