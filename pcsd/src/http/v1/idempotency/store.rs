//! This node's records of requests with an `Idempotency-Key`: one file for each, which survives a power cut.

use crate::app::lock;
use crate::http::v1::execute::Outcome;
use crate::http::v1::problem::Problem;
use rhapsody_engine::files::names_in;
use rhapsody_host::state::StateFile;
use rhapsody_host::{Paths, files, format};
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::path::Path;
use std::sync::Mutex;
use std::time::{Duration, Instant};

const RETENTION: Duration = Duration::from_secs(24 * 3600);
const PURGE_INTERVAL: Duration = Duration::from_secs(600);
/// Beyond this, new keys are refused. Dropping a record early would let its request run again.
pub const PER_USER_MAX: usize = 10_000;

/// Identifies a key by hashes, so that no text of a client becomes a file's name.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Id {
    pub user: [u8; 16],
    pub key: [u8; 16],
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Record {
    /// Tells apart the requests with one key.
    pub attempt: String,
    /// The node that received the request.
    pub node: String,
    /// The hash of the request.
    pub fingerprint: String,
    pub task: Option<String>,
    pub answer: Option<Answer>,
    /// True only in a response of `node`, and never in a file.
    pub is_running: bool,
}

#[derive(Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Answer {
    Outcome(Box<Outcome>),
    Problem(Box<Problem>),
    /// A success whose result is a secret.
    Withheld,
}

/// What a node asks of its own store, or of another node's.
#[derive(Clone, Copy, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Order {
    /// Returns the key's record.
    Find,
    /// Returns the key's record, or else stores this one.
    Claim,
    /// Stores this record, which has the answer.
    Settle,
    /// Removes the record if it is this attempt's.
    Release,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Refusal {
    Full,
    Failed(String),
}

pub type Response = Result<Option<Record>, Refusal>;

#[derive(Default)]
pub struct Store {
    /// Held while the files are used. It has the time of the last purge.
    files: Mutex<Option<Instant>>,
    /// The attempts that run in this process, with the ids of their tasks.
    pub(super) running: Mutex<HashMap<String, Option<String>>>,
    /// The outcomes that the files withhold.
    pub(super) secrets: Mutex<HashMap<Id, (Instant, Outcome)>>,
}

impl Store {
    /// Carries out an order. This blocks.
    pub fn obey(&self, paths: &Paths, order: Order, id: Id, record: Record) -> Response {
        let mut purged_at = lock(&self.files);
        let directory = paths.idempotency_keys();
        if purged_at.is_none_or(|at| at.elapsed() > PURGE_INTERVAL) {
            *purged_at = Some(Instant::now());
            self.purge(&directory);
        }
        let user = hex::encode(id.user);
        let path = directory.join(format!("{user}-{}.json", hex::encode(id.key)));
        let count = || names_in(&directory).iter().filter(|name| name.starts_with(&user)).count();
        let written = match (order, self.read(&path, &record)) {
            (Order::Claim, None) if count() >= PER_USER_MAX => return Err(Refusal::Full),
            (Order::Claim, None) | (Order::Settle, _) => {
                files::write_whole(&path, &serde_json::to_vec(&record).unwrap_or_default(), 0o600)
            }
            (Order::Release, Some(stored)) if stored.attempt == record.attempt => {
                files::remove(&path).map(drop)
            }
            (_, stored) => return Ok(stored),
        };
        written.map(|()| None).map_err(|error| Refusal::Failed(format!("{}: {error}", path.display())))
    }

    /// A damaged file shows that the key was used, so it counts as an earlier attempt at `wanted` without an answer.
    fn read(&self, path: &Path, wanted: &Record) -> Option<Record> {
        let damaged = || Record { attempt: String::new(), task: None, answer: None, ..wanted.clone() };
        let stored = StateFile::<Record>::read_json(path, format::CURRENT).into_result();
        let record = stored.unwrap_or_else(|_| Some(damaged()))?;
        Some(match lock(&self.running).get(&record.attempt) {
            Some(task) => Record { is_running: true, task: task.clone(), ..record },
            None => record,
        })
    }

    fn purge(&self, directory: &Path) {
        lock(&self.secrets).retain(|_, (at, _)| at.elapsed() < RETENTION);
        for path in names_in(directory).into_iter().map(|name| directory.join(name)) {
            let age = path.metadata().and_then(|file| file.modified()).ok().and_then(|at| at.elapsed().ok());
            if age.is_some_and(|age| age > RETENTION) {
                // The next purge tries again.
                let _ = std::fs::remove_file(path);
            }
        }
    }
}
