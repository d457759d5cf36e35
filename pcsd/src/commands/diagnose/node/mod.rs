//! A node's part of a diagnosis. It needs no CIB, so a remote node and one without a running cluster can do it too.

mod configuration;
pub mod disks;
pub mod excerpt;
mod limits;
pub mod logs;
pub mod network;
pub mod program;
pub mod runs;
pub mod sockets;
pub mod words;

use crate::app::App;
use crate::commands::calls::Json;
use crate::local::cluster_files;
use crate::run::{Ctx, Done};
use network::Check;
use rhapsody_agents_run::exec::{self, Command, End};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;
use tokio::sync::{Semaphore, oneshot};

/// The files in `/proc` of a process that hangs may hang too, and further diagnoses must not add ever more such threads.
static THREADS: Semaphore = Semaphore::const_new(16);

/// `avoided` are the mount points of the cluster.
#[derive(Serialize, Deserialize)]
pub enum Request {
    /// Lists the interfaces, and probes the address if this node has it.
    Survey(IpAddr),
    /// Probes another node's address, and repeats the checks against it if nobody else answers.
    Visit {
        ip: IpAddr,
        holder_macs: BTreeSet<String>,
        checks: Vec<Check>,
        avoided: Vec<String>,
        time_ms: u64,
    },
    /// Repeats the checks against this node.
    Repeat {
        checks: Vec<Check>,
        avoided: Vec<String>,
        time_ms: u64,
    },
    Inspect {
        targets: Vec<program::Target>,
        avoided: Vec<String>,
    },
    /// Asks for the last lines of each log.
    Logs {
        targets: Vec<program::Target>,
        avoided: Vec<String>,
        lines: usize,
    },
    Disks {
        uses: Vec<disks::Use>,
        may_measure: bool,
    },
}

/// The response is a `Result` with the request's type, or with the reason as a text.
pub async fn serve(ctx: &Ctx, request: Json<Request>) -> Done<Json<Value>> {
    let Ok(permit) = THREADS.try_acquire() else {
        return Ok(json!(Err::<(), _>("too many diagnoses run there, or hang")).into());
    };
    let (app, runtime, (sender, receiver)) =
        (ctx.app.clone(), tokio::runtime::Handle::current(), oneshot::channel());
    // It takes no thread of the pool, which all other commands share.
    let _ = std::thread::Builder::new().name("diagnosis".to_owned()).spawn(move || {
        let (_permit, _runtime) = (permit, runtime.enter());
        let _ = sender.send(respond(&app, request.json));
    });
    Ok(receiver.await.unwrap_or_else(|_| json!(Err::<(), _>("its thread has failed"))).into())
}

fn respond(app: &App, request: Request) -> Value {
    fn ok(response: impl Serialize) -> Value {
        json!(Ok::<_, String>(response))
    }
    let end =
        |time_ms| std::time::Instant::now() + Duration::from_millis(time_ms).min(Duration::from_secs(10));
    match request {
        Request::Survey(ip) => json!(network::survey(ip, false)),
        Request::Visit { ip, holder_macs, checks, avoided, time_ms } => {
            json!(network::visit(app, ip, &holder_macs, &checks, &avoided, end(time_ms)))
        }
        Request::Repeat { checks, avoided, time_ms } => {
            ok(network::repeat(app, &checks, None, &avoided, end(time_ms)))
        }
        Request::Inspect { targets, avoided } => ok(program::inspect(app, &targets, &avoided)),
        Request::Logs { targets, avoided, lines } => ok(program::log_ends(app, &targets, &avoided, lines)),
        Request::Disks { uses, may_measure } => {
            ok(disks::examine(&cluster_files::own_name(app), &uses, may_measure))
        }
    }
}

/// Runs `work` for all items at once. The result is `None` for an item whose thread has failed.
fn in_parallel<I: Sync, T: Send>(items: &[I], work: impl Fn(&I) -> T + Sync) -> Vec<Option<T>> {
    std::thread::scope(|scope| {
        let work = &work;
        let start = |item| std::thread::Builder::new().spawn_scoped(scope, move || work(item));
        let threads: Vec<_> = items.iter().map(start).collect();
        threads.into_iter().map(|thread| thread.ok()?.join().ok()).collect()
    })
}

/// Runs a program for a short time, and returns its output, or why there is none.
fn output_of(
    program: impl Into<PathBuf>,
    arguments: Vec<String>,
    timeout_ms: u64,
) -> Result<String, Failure> {
    announced_output_of(program, arguments, timeout_ms, |_| ())
}

/// Like [`output_of`], and passes the process id to `started`.
fn announced_output_of(
    program: impl Into<PathBuf>,
    args: Vec<String>,
    timeout_ms: u64,
    started: impl FnOnce(u32),
) -> Result<String, Failure> {
    let command = Command { args, stdout_bytes_max: 4 << 20, grace_ms: 100, ..Command::new(program) };
    let finished = exec::run_announced(&command.timeout_ms(timeout_ms), started);
    match finished.end {
        End::Exited(0) => Ok(finished.stdout),
        End::TimedOut => Err(Failure::TimedOut),
        End::Missing(reason) | End::Denied(reason) | End::NotStarted(reason) => Err(Failure::Other(reason)),
        _ => {
            Err(Failure::Other(finished.stderr.lines().next().unwrap_or("the program has failed").to_owned()))
        }
    }
}

enum Failure {
    TimedOut,
    Other(String),
}

impl From<Failure> for String {
    fn from(failure: Failure) -> String {
        match failure {
            Failure::TimedOut => "it takes too long".to_owned(),
            Failure::Other(reason) => reason,
        }
    }
}
