//! Reports the crash of a service's main process.

use super::identify::{Candidate, Inventory, Service};
use super::source::{Report, Source};
use rhapsody_host::ExitWatch;
use std::collections::BTreeMap;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::time::{Duration, Instant};

/// The limit of watched processes for one resource.
const PER_RESOURCE_MAX: usize = 8;
/// Leaves most of the usual 1024 descriptors to clients and links.
const DESCRIPTORS_MAX: usize = 256;
/// The pause between two searches of /proc, so that resources that start together share one.
const SEARCH_PAUSE: Duration = Duration::from_millis(100);
/// How long the report of an exit waits for the zombie to be reaped. Agents test with `kill -0`, which succeeds on a
/// zombie, so a monitor before that would find nothing wrong. A zombie that stays longer is reported twice: after this
/// time, and again when it is reaped.
const REAP_WAIT: Duration = Duration::from_millis(20);
/// A zombie that is not reaped within this time is forgotten.
const REAP_WAIT_MAX: Duration = Duration::from_secs(60);
/// A zombie is polled again after a quarter of the time that it has waited so far, but not sooner than this.
const ZOMBIE_POLL_MIN: Duration = Duration::from_millis(1);

#[derive(Default)]
pub struct Processes {
    /// The watches by resource.
    watches: BTreeMap<String, Watch>,
    /// The resources whose processes the next search of /proc looks for.
    searches: BTreeMap<String, Service>,
    /// No search begins before this time.
    next_search: Option<Instant>,
    exits: Vec<Exit>,
}

#[derive(Default)]
struct Watch {
    processes: Vec<WatchedProcess>,
    /// The number of monitors since the last exit.
    monitors: u64,
}

struct WatchedProcess {
    candidate: Candidate,
    exit: ExitWatch,
}

/// A process that has exited, but may still be a zombie.
struct Exit {
    resource: String,
    process: WatchedProcess,
    at: Instant,
    is_reported: bool,
}

impl Source for Processes {
    const THREAD_NAME: &'static str = "watch-processes";
    type Target = Service;

    fn watch(&mut self, resource: String, service: Service) {
        let watch = self.watches.entry(resource.clone()).or_default();
        watch.monitors += 1;
        // /proc is searched at the 1st, 2nd, 4th, 8th... monitor. A daemon may appear late, so one search is not
        // enough, but many resources never have a daemon, so a search at every monitor would be wasted.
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
        self.collect_exits(now);
        self.exits.retain_mut(|exit| exit.report_if_due(report));
        if !self.searches.is_empty() && self.next_search.is_none_or(|at| now >= at) {
            self.search();
        }
        let zombie_polls = self.exits.iter().map(|exit| now + (exit.at.elapsed() / 4).max(ZOMBIE_POLL_MIN));
        zombie_polls.chain(self.next_search.filter(|_| !self.searches.is_empty())).min()
    }

    fn descriptors(&self) -> Vec<BorrowedFd<'_>> {
        self.watches.values().flat_map(|watch| &watch.processes).map(|process| process.exit.as_fd()).collect()
    }
}

impl Processes {
    /// Moves the processes that have exited from their watches to `exits`.
    fn collect_exits(&mut self, now: Instant) {
        for (resource, watch) in &mut self.watches {
            for process in watch.processes.extract_if(.., |process| process.exit.has_exited()) {
                self.exits.push(Exit { resource: resource.clone(), process, at: now, is_reported: false });
                watch.monitors = 0;
            }
        }
    }

    /// Finds the main processes of the resources in `searches`, and watches those that are new.
    fn search(&mut self) {
        let inventory = Inventory::read();
        let mut descriptor_count = self.descriptors().len();
        for (resource, service) in std::mem::take(&mut self.searches) {
            let candidates = inventory.main_processes(&resource, &service);
            let watched = &mut self.watches.entry(resource).or_default().processes;
            for candidate in candidates {
                if descriptor_count < DESCRIPTORS_MAX
                    && watched.len() < PER_RESOURCE_MAX
                    && watched.iter().all(|other| other.candidate.process != candidate.process)
                    && let Some(exit) = ExitWatch::of(candidate.process)
                {
                    watched.push(WatchedProcess { candidate, exit });
                    descriptor_count += 1;
                }
            }
        }
        self.next_search = Some(Instant::now() + SEARCH_PAUSE);
    }
}

impl Exit {
    /// Reports the exit unless it was clean; see [`REAP_WAIT`] for when. Returns whether to check again.
    fn report_if_due(&mut self, report: &Report) -> bool {
        let WatchedProcess { candidate, exit } = &self.process;
        let Candidate { process, name, .. } = candidate;
        let zombie = Candidate::read(process.pid).filter(|current| current.process == *process);
        let is_zombie = zombie.is_some();
        let status =
            zombie.and_then(|zombie| zombie.status).or_else(|| crate::sys::exit_status(exit.as_fd()));
        // Older kernels keep no status of a reaped process. The exit then counts as clean if the pid file is gone.
        if status.map_or_else(|| candidate.has_removed_pid_file(), is_clean) {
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
    use std::path::Path;
    use std::process::{Child, Command};
    use std::sync::{Arc, mpsc};

    /// Starts a process that stands for a service, and writes its pid file.
    fn start_service(pid_file: &Path) -> Child {
        let child = Command::new("sleep").arg("60").spawn().unwrap();
        std::fs::write(pid_file, child.id().to_string()).unwrap();
        child
    }

    fn service_with(pid_file: &Path) -> Service {
        Service::new("x", [("pidfile", pid_file.to_str().unwrap())].into_iter())
    }

    #[test]
    fn a_clean_stop_is_not_reported() {
        for is_reaped in [false, true] {
            let temp = tempfile::tempdir().unwrap();
            let file = temp.path().join("service.pid");
            let mut child = start_service(&file);
            let report: Report = Arc::new(|_, reason| panic!("{reason}"));
            let mut source = Processes::default();
            source.watch("a".into(), service_with(&file));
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
        let temp = tempfile::tempdir().unwrap();
        let file = temp.path().join("service.pid");
        let mut child = start_service(&file);
        let (sender, reports) = mpsc::channel();
        let report: Report = Arc::new(move |resource, _| sender.send(resource.to_owned()).unwrap());
        let mut source = Processes::default();
        for resource in ["a", "stopped"] {
            source.watch(resource.into(), service_with(&file));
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

    #[test]
    fn without_the_status_of_a_reaped_process_its_pid_file_decides() {
        rhapsody_test_support::old_kernel::run(&[libc::SYS_ioctl], || {
            for is_file_left in [false, true] {
                let temp = tempfile::tempdir().unwrap();
                let file = temp.path().join("service.pid");
                let mut child = start_service(&file);
                let (sender, reports) = mpsc::channel();
                let report: Report = Arc::new(move |_, reason| sender.send(reason).unwrap());
                let mut source = Processes::default();
                source.watch("a".into(), service_with(&file));
                source.check(&report);
                if !is_file_left {
                    std::fs::remove_file(file).unwrap();
                }
                child.kill().unwrap();
                child.wait().unwrap();
                source.check(&report);
                assert_eq!(reports.try_iter().count(), usize::from(is_file_left));
            }
        });
    }
}
