//! Reports the crash of a service's main process, by pidfd.

use super::identify::{Candidate, Inventory, Service};
use super::source::{Report, Source, is_readable};
use std::collections::BTreeMap;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::{Duration, Instant};

const PER_RESOURCE_MAX: usize = 8;
/// Leaves most of the usual 1024 descriptors to clients and links.
const DESCRIPTORS_MAX: usize = 256;
/// The pause between two searches of /proc, so that resources that start together share one.
const SEARCH_PAUSE: Duration = Duration::from_millis(100);
/// `kill -0` succeeds on a zombie, so the report waits this long for the process to be reaped. If that comes later,
/// there is a second report.
const REAP_WAIT: Duration = Duration::from_millis(20);
const REAP_WAIT_MAX: Duration = Duration::from_secs(60);

#[derive(Default)]
pub struct Processes {
    watches: BTreeMap<String, Watch>,
    searches: BTreeMap<String, Service>,
    next_search: Option<Instant>,
    exits: Vec<Exit>,
}

#[derive(Default)]
struct Watch {
    processes: Vec<(Candidate, OwnedFd)>,
    /// The number of monitors since the last exit.
    monitors: u64,
}

struct Exit {
    resource: String,
    candidate: Candidate,
    pidfd: OwnedFd,
    at: Instant,
    is_reported: bool,
}

impl Source for Processes {
    const THREAD: &'static str = "watch-processes";
    type Target = Service;

    fn watch(&mut self, resource: String, service: Service) {
        let watch = self.watches.entry(resource.clone()).or_default();
        watch.monitors += 1;
        // Searches become rarer: a daemon may appear late, but many resources never have one.
        if watch.monitors.is_power_of_two() {
            self.searches.insert(resource, service);
        }
    }

    fn forget(&mut self, resource: &str) {
        self.watches.remove(resource);
        self.searches.remove(resource);
        self.exits.retain(|exit| exit.resource != resource);
    }

    fn check(&mut self, report: &Report) -> Option<Instant> {
        let now = Instant::now();
        for (resource, watch) in &mut self.watches {
            for (candidate, pidfd) in watch.processes.extract_if(.., |(_, pidfd)| is_readable(pidfd)) {
                self.exits.push(Exit {
                    resource: resource.clone(),
                    candidate,
                    pidfd,
                    at: now,
                    is_reported: false,
                });
                watch.monitors = 0;
            }
        }
        self.exits.retain_mut(|exit| exit.report_if_due(report));
        if !self.searches.is_empty() && self.next_search.is_none_or(|at| now >= at) {
            self.search();
        }
        // A zombie is polled less often the longer it waits to be reaped.
        let zombies =
            self.exits.iter().map(|exit| now + (exit.at.elapsed() / 4).max(Duration::from_millis(1)));
        zombies.chain(self.next_search.filter(|_| !self.searches.is_empty())).min()
    }

    fn descriptors(&self) -> Vec<BorrowedFd<'_>> {
        self.watches.values().flat_map(|watch| &watch.processes).map(|(_, pidfd)| pidfd.as_fd()).collect()
    }
}

impl Processes {
    fn search(&mut self) {
        let inventory = Inventory::read();
        let mut descriptor_count = self.descriptors().len();
        for (resource, service) in std::mem::take(&mut self.searches) {
            let candidates = inventory.main_processes(&resource, &service);
            let watched = &mut self.watches.entry(resource).or_default().processes;
            for candidate in candidates {
                if descriptor_count < DESCRIPTORS_MAX
                    && watched.len() < PER_RESOURCE_MAX
                    && watched.iter().all(|(known, _)| known.process != candidate.process)
                    && let Some(pidfd) = candidate.process.watch()
                {
                    watched.push((candidate, pidfd));
                    descriptor_count += 1;
                }
            }
        }
        self.next_search = Some(Instant::now() + SEARCH_PAUSE);
    }
}

impl Exit {
    /// Returns whether to check again.
    fn report_if_due(&mut self, report: &Report) -> bool {
        let Candidate { process, name, .. } = &self.candidate;
        let zombie = Candidate::read(process.pid).filter(|current| current.process == *process);
        let is_zombie = zombie.is_some();
        let status = zombie.and_then(|zombie| zombie.status).or_else(|| crate::sys::exit_status(&self.pidfd));
        if status.map_or_else(|| self.candidate.has_removed_pid_file(), is_clean) {
            return false;
        }
        if !is_zombie || (!self.is_reported && self.at.elapsed() >= REAP_WAIT) {
            report(&self.resource, format!("process {} ({name}) exited", process.pid));
            self.is_reported = true;
        }
        is_zombie && self.at.elapsed() < REAP_WAIT_MAX
    }
}

/// Whether the process ended by itself without an error, or on request. Shells and Java turn SIGTERM into an exit code.
fn is_clean(status: i32) -> bool {
    let status = ExitStatus::from_raw(status);
    status.success()
        || status.code() == Some(128 + libc::SIGTERM)
        || matches!(status.signal(), Some(libc::SIGTERM | libc::SIGINT))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::{Arc, mpsc};

    #[test]
    fn a_clean_stop_is_not_reported() {
        for is_reaped in [false, true] {
            let mut child = std::process::Command::new("sleep").arg("60").spawn().unwrap();
            let temp = tempfile::tempdir().unwrap();
            let file = temp.path().join("service.pid");
            std::fs::write(&file, child.id().to_string()).unwrap();
            let report: Report = Arc::new(|_, reason| panic!("{reason}"));
            let mut source = Processes::default();
            source.watch("a".into(), Service::new("x", [("pidfile", file.to_str().unwrap())].into_iter()));
            source.check(&report);
            assert_eq!(source.descriptors().len(), 1);

            std::fs::remove_file(file).unwrap();
            let process = rhapsody_host::Process::of(child.id()).unwrap();
            process.signal(rustix::process::Signal::TERM);
            assert!(process.wait_dead(Duration::from_secs(10)));
            if is_reaped {
                child.wait().unwrap();
            }
            assert_eq!(source.check(&report), None);
            child.wait().unwrap();
        }
    }

    #[test]
    fn a_zombie_is_reported_again_when_it_is_reaped() {
        let mut child = std::process::Command::new("sleep").arg("60").spawn().unwrap();
        let temp = tempfile::tempdir().unwrap();
        let file = temp.path().join("service.pid");
        std::fs::write(&file, child.id().to_string()).unwrap();
        let (sender, reports) = mpsc::channel();
        let report: Report = Arc::new(move |resource, _| sender.send(resource.to_owned()).unwrap());
        let mut source = Processes::default();
        for resource in ["a", "stopped"] {
            source
                .watch(resource.into(), Service::new("x", [("pidfile", file.to_str().unwrap())].into_iter()));
        }
        assert_eq!(source.check(&report), None);
        std::fs::remove_file(file).unwrap();
        source.forget("stopped");

        let process = rhapsody_host::Process::of(child.id()).unwrap();
        child.kill().unwrap();
        assert!(process.wait_dead(Duration::from_secs(10)));
        for _ in 0..3 {
            assert!(source.check(&report).is_some());
            std::thread::sleep(REAP_WAIT);
        }
        assert_eq!(reports.try_iter().collect::<Vec<_>>(), ["a"]);
        child.wait().unwrap();
        assert_eq!(source.check(&report), None);
        assert_eq!(reports.try_iter().collect::<Vec<_>>(), ["a"]);
    }
}
