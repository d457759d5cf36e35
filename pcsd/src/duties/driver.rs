//! Runs each duty independently of the others, and starts it again after a panic.

use super::results::History;
use super::table::{DUTIES, Duty};
use super::{Id, Next, Wake, Work};
use crate::app::App;
use futures_util::FutureExt;
use std::panic::AssertUnwindSafe;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError, Weak};
use std::time::{Duration, Instant};
use tokio::runtime::Handle;
use tokio::sync::{Notify, oneshot};
use tokio::task::JoinSet;
use tokio::time::sleep;

/// The pause after a step for which there was no thread.
const THREAD_RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// A duty with its state. Each call takes one step, and blocks.
pub(super) type Steps = Box<dyn FnMut(&Handle, &Arc<App>) -> Next + Send>;

pub(super) fn steps<W: Work>() -> Steps {
    let mut work = None;
    Box::new(move |runtime, app| runtime.block_on(work.get_or_insert_with(W::default).step(app)))
}

/// The driver's state for each row of the table.
#[derive(Default)]
pub struct Duties([Arc<Slot>; DUTIES.len()]);

#[derive(Default)]
struct Slot {
    wakeup: Notify,
    history: Mutex<History>,
    jobs: Mutex<JoinSet<()>>,
}

/// Work of a duty that outlasts a step, such as a wait for events. The default is one that has ended.
#[derive(Default)]
pub struct Job(Weak<()>);

impl Job {
    pub fn is_running(&self) -> bool {
        self.0.strong_count() > 0
    }
}

pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Duties {
    /// Starts a step. If one is running, another follows it.
    pub fn wake(&self, id: Id) {
        self.0[id as usize].wakeup.notify_one();
    }

    pub fn announce(&self, event: Wake) {
        DUTIES.iter().filter(|duty| duty.wakes.contains(&event)).for_each(|duty| self.wake(duty.id));
    }

    /// Starts a job. Its panic counts as the duty's, and a panic of a step cancels it.
    pub fn spawn(&self, id: Id, job: impl Future<Output = ()> + Send + 'static) -> Job {
        self.start_job(id, Box::pin(job), false)
    }

    /// Starts a job whose end wakes the duty.
    pub fn wake_after(&self, id: Id, job: impl Future<Output = ()> + Send + 'static) -> Job {
        self.start_job(id, Box::pin(job), true)
    }

    fn start_job(&self, id: Id, job: futures_util::future::BoxFuture<'static, ()>, wakes: bool) -> Job {
        let (slot, token) = (self.0[id as usize].clone(), Arc::new(()));
        let handle = Job(Arc::downgrade(&token));
        let mut jobs = lock(&self.0[id as usize].jobs);
        while jobs.try_join_next().is_some() {}
        jobs.spawn(async move {
            let result = AssertUnwindSafe(job).catch_unwind().await;
            drop(token);
            if result.is_err() {
                tracing::error!("a job of the duty {} has had an internal error", DUTIES[id as usize].name);
                lock(&slot.history).record_panic(Instant::now());
            }
            if wakes || result.is_err() {
                slot.wakeup.notify_one();
            }
        });
        handle
    }

    pub(super) fn history(&self, id: Id) -> MutexGuard<'_, History> {
        lock(&self.0[id as usize].history)
    }
}

pub fn start(app: &Arc<App>) {
    for duty in DUTIES {
        tokio::spawn(drive(app.clone(), duty));
    }
}

async fn drive(app: Arc<App>, duty: &'static Duty) {
    let slot = &app.duties.0[duty.id as usize];
    let mut steps = (duty.start)();
    loop {
        let pause = lock(&slot.history).pause_left(Instant::now());
        pause_for(pause).await;
        let Some((state, next)) = take_step(&app, duty, steps).await else {
            tracing::error!("the duty {} has had an internal error, and starts again", duty.name);
            lock(&slot.history).record_panic(Instant::now());
            // The new state knows nothing of these jobs, and would start them a second time.
            let mut jobs = std::mem::take(&mut *lock(&slot.jobs));
            jobs.shutdown().await;
            steps = (duty.start)();
            continue;
        };
        steps = state;
        let is_new = lock(&slot.history).record_step(next.error.clone(), Instant::now());
        if let Some(error) = next.error.filter(|_| is_new) {
            tracing::error!("{}: {error}", duty.name);
        }
        let Some(delay) = next.delay else { return };
        pause_for(next.rest).await;
        tokio::select! {
            biased;
            () = slot.wakeup.notified() => {}
            () = pause_for(delay.saturating_sub(next.rest)) => {}
            () = app.observer.overdue(), if duty.wakes.contains(&Wake::Cib) => {}
        }
    }
}

/// A timer would wake the process even for a time of zero.
async fn pause_for(time: Duration) {
    if !time.is_zero() {
        sleep(time).await;
    }
}

/// Returns `None` after a panic. The step gets a new thread, so that one which blocks takes none from the requests or from
/// the other duties.
async fn take_step(app: &Arc<App>, duty: &'static Duty, steps: Steps) -> Option<(Steps, Next)> {
    let (sender, mut result) = oneshot::channel();
    let (runtime, own_app, fault) = (Handle::current(), app.clone(), planted_fault(duty));
    // The state is handed over afterwards, so that it is not lost with a thread that cannot start.
    let (hand_over, handed_over) = std::sync::mpsc::channel::<Steps>();
    let step = move || match (fault, handed_over.recv()) {
        (Some("panic"), _) => panic!("this fault is planted"),
        (Some("hang"), _) => std::thread::sleep(Duration::MAX),
        (_, Ok(mut steps)) => _ = sender.send((steps(&runtime, &own_app), steps)),
        (_, Err(_)) => {}
    };
    if let Err(error) = thread_for(duty).spawn(step) {
        let retry = Next::after(THREAD_RETRY_INTERVAL).resting(THREAD_RETRY_INTERVAL);
        return Some((steps, retry.with_error(format!("cannot start a thread: {error}"))));
    }
    let _ = hand_over.send(steps);
    let limit = if fault == Some("hang") { Duration::from_secs(1) } else { duty.limit };
    let ended = match tokio::time::timeout(limit, &mut result).await {
        Ok(ended) => ended,
        // It cannot be interrupted, and a second one might repeat its action.
        Err(_) => {
            tracing::error!("the duty {} has not finished its step within {} s", duty.name, limit.as_secs());
            app.duties.history(duty.id).record_hang(Instant::now());
            result.await
        }
    };
    ended.ok().map(|(next, steps)| (steps, next))
}

fn thread_for(duty: &Duty) -> std::thread::Builder {
    let builder = std::thread::Builder::new().name(duty.name.to_owned());
    // No machine has room for this stack.
    if cfg!(test) && duty.name == "without-threads" { builder.stack_size(1 << 60) } else { builder }
}

/// In a debug build, `RHAPSODY_DUTY_FAULT=NAME:panic` or `NAME:hang` replaces each step of that duty.
fn planted_fault(duty: &Duty) -> Option<&'static str> {
    static FAULT: LazyLock<Option<String>> =
        LazyLock::new(|| std::env::var("RHAPSODY_DUTY_FAULT").ok().filter(|_| cfg!(debug_assertions)));
    FAULT.as_deref()?.strip_prefix(duty.name)?.strip_prefix(':')
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicU32, Ordering};

    static STARTS: AtomicU32 = AtomicU32::new(0);
    static FIRST_JOB: Mutex<Job> = Mutex::new(Job(Weak::new()));

    /// Its first state starts a job and panics. The second has a job that panics.
    #[derive(Default)]
    struct Unlucky(bool);

    impl Work for Unlucky {
        async fn step(&mut self, app: &Arc<App>) -> Next {
            if std::mem::replace(&mut self.0, true) {
                return Next::NEVER;
            }
            if STARTS.fetch_add(1, Ordering::Relaxed) == 0 {
                *lock(&FIRST_JOB) = app.duties.spawn(Id::Observe, std::future::pending());
                panic!("in a step");
            }
            app.duties.spawn(Id::Observe, async { panic!("in a job") });
            Next::after(Duration::from_secs(3600))
        }
    }

    #[tokio::test]
    async fn a_lack_of_threads_is_an_ordinary_error_and_keeps_the_state() {
        static STARVED: Duty = Duty { name: "without-threads", ..DUTIES[Id::Observe as usize] };
        let root = tempfile::tempdir().unwrap();
        let paths = rhapsody_host::Paths::below(root.path());
        let app = App::new(paths.clone(), crate::local::settings::Settings::load(&paths).unwrap()).unwrap();
        let (steps, next) = take_step(&app, &STARVED, Box::new(|_, _| Next::NEVER)).await.unwrap();
        assert!(next.error.unwrap().contains("cannot start a thread"));
        let (_, next) = take_step(&app, &DUTIES[Id::Observe as usize], steps).await.unwrap();
        assert_eq!((next.error, next.delay), (None, None));
    }

    #[tokio::test]
    async fn a_panic_of_a_step_ends_its_state_and_jobs_and_that_of_a_job_wakes_the_duty() {
        static DUTY: Duty = Duty { start: steps::<Unlucky>, ..DUTIES[Id::Observe as usize] };
        let root = tempfile::tempdir().unwrap();
        let paths = rhapsody_host::Paths::below(root.path());
        let app = App::new(paths.clone(), crate::local::settings::Settings::load(&paths).unwrap()).unwrap();
        tokio::time::timeout(Duration::from_secs(60), drive(app, &DUTY)).await.unwrap();
        assert_eq!(STARTS.load(Ordering::Relaxed), 2);
        assert!(!lock(&FIRST_JOB).is_running());
    }
}
