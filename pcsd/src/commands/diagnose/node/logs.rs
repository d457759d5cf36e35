//! Finds a program's logs, and reads the ends of those that may be quoted.
//!
//! Those are its journal, its standard output and error, the files below `/var/log` that it writes, and the logs that its
//! settings name. Any other file is only named.

use super::configuration::{NamedLog, Settings};
use super::disks::{has_our_paths, written_files};
use super::excerpt::{self, Entry, Line};
use super::output_of;
use super::program::{Running, name_of};
use crate::app::App;
use crate::auth::accounts;
use crate::commands::units::{agent_log, journal};
use crate::diagnosis::spares::files::{is_below, parent};
use crate::diagnosis::spares::reader::{Miss, Reader, TailError, account::Account};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;

const FILES_MAX: usize = 8;
const TAIL_BYTES: u64 = 256 << 10;
const JOURNAL_LINES: usize = 500;
const JOURNAL_TIMEOUT_MS: u64 = 2000;
/// The period in which the agent's errors and the kernel's kills are searched.
const PERIOD_S: i64 = 900;

#[derive(Serialize, Deserialize)]
pub struct Log {
    pub name: String,
    /// The lines, not yet masked, or why the log is only named.
    pub lines: Result<Vec<Line>, String>,
}

pub fn read(app: &App, reader: &Reader, running: &Running, settings: &Settings) -> Vec<Log> {
    let now = rhapsody_host::unix_seconds() as i64;
    std::thread::scope(|scope| {
        let start = |read: fn(&Running, i64) -> Option<Log>| {
            std::thread::Builder::new().spawn_scoped(scope, move || read(running, now)).ok()
        };
        let journals = [start(own_journal), start(kills)];
        let mut logs = files(reader, running, settings, now);
        logs.extend(journals.into_iter().filter_map(|thread| thread?.join().ok()?));
        if running.unit.is_none() {
            let errors = agent_log::errors(
                &app.paths.log().join("agents.log"),
                &running.target.id,
                now - PERIOD_S,
                now,
            );
            let entries =
                errors.iter().map(|text| Entry { text, age_s: None, priority: Some(excerpt::ERROR) });
            let lines = excerpt::select(&Vec::from_iter(entries));
            logs.extend(
                (!lines.is_empty()).then(|| Log { name: "the agent's log".to_owned(), lines: Ok(lines) }),
            );
        }
        logs
    })
}

fn files(reader: &Reader, running: &Running, settings: &Settings, now: i64) -> Vec<Log> {
    // Each file has the account that reads it, or the reason why none does.
    let mut found: BTreeMap<String, Result<Account, &str>> = BTreeMap::new();
    for &pid in running.pids.iter().filter(|pid| has_our_paths(**pid)) {
        let Some(account) = Account::of_process(pid) else { continue };
        for (path, is_standard) in written_files(pid) {
            let name = path.rsplit('/').next().unwrap_or_default();
            let is_named = settings.logs.iter().any(|log| log.path == path);
            let may_quote = is_standard || is_named || is_below(&path, &["/var/log"]);
            let writer = match may_quote {
                _ if !may_quote
                    && !name.contains(".log")
                    && !name.ends_with("_log")
                    && !name.ends_with(".err") =>
                {
                    continue;
                }
                _ if path.ends_with(" (deleted)") => Err("it was deleted, and still takes its space"),
                false => Err("no setting names it, and it is not below /var/log"),
                true if !is_standard && !is_named && excerpt::has_requests(name) => {
                    Err("it has requests, and not errors")
                }
                true => Ok(account.clone()),
            };
            // The topmost writer counts, which is the one that has opened the file.
            found.entry(path).or_insert(writer);
        }
    }
    for log in &settings.logs {
        if !found.contains_key(&log.path) && reader.entry(&log.path).err() != Some(Miss::Absent) {
            found.insert(
                log.path.clone(),
                writer_of(reader, running, settings, log).ok_or("its account is not known"),
            );
        }
    }
    let mut found = Vec::from_iter(found);
    found.sort_by_key(|(path, writer)| (writer.is_err(), !path.contains("err")));
    let read = |(path, writer): (String, Result<Account, &str>)| Log {
        lines: writer.map_err(str::to_owned).and_then(|account| quote(reader, &path, account, now)),
        name: path,
    };
    let further = found.split_off(FILES_MAX.min(found.len())).len();
    let rest = Log { name: format!("{further} further files"), lines: Err("there are too many".to_owned()) };
    found.into_iter().map(read).chain((further > 0).then_some(rest)).collect()
}

/// The account for a log that no process has open. It is root only if no other account has a say in that file.
fn writer_of(reader: &Reader, running: &Running, settings: &Settings, log: &NamedLog) -> Option<Account> {
    let of_processes = || running.pids.iter().filter_map(|pid| Account::of_process(*pid));
    let account =
        |uid| of_processes().find(|it| it.uid == uid).unwrap_or_else(|| Account::without_groups(uid));
    if log.author != 0 {
        return Some(account(log.author));
    }
    if let Some(account) = of_processes().find(|account| account.uid != 0) {
        return Some(account);
    }
    if let Some(user) = settings.user.as_ref().filter(|_| running.pids.is_empty()) {
        let (uid, gid) = accounts::user_ids(user).ok()??;
        return Some(Account { uid, gid, groups: Vec::new() });
    }
    Some(account(reader.metadata(parent(&log.path)).map_or(0, |directory| directory.uid())))
}

fn quote(reader: &Reader, path: &str, account: Account, now: i64) -> Result<Vec<Line>, String> {
    // The reader keeps out of the cluster's mounts, and survives a path that hangs.
    let tail = match reader.tail(path, account, TAIL_BYTES) {
        Ok(Ok(tail)) => tail,
        Ok(Err(TailError::Denied)) => {
            return Err("the account that writes it may not read it".to_owned());
        }
        Ok(Err(TailError::Other(reason))) => return Err(reason),
        Err(Miss::Avoided(_)) => return Err("reading it could fail the stop of its file system".to_owned()),
        Err(Miss::Unanswered) => return Err("its file system does not answer".to_owned()),
        Err(Miss::Absent | Miss::Failed) => return Err("it cannot be opened".to_owned()),
    };
    // A log that was truncated under its writer begins with zeros.
    let text = String::from_utf8_lossy(&tail.bytes);
    let text = text.trim_start_matches('\0');
    if text.contains('\0') {
        return Err("it is not text".to_owned());
    }
    Ok(excerpt::select(&excerpt::entries_of_file(text, now.saturating_sub(tail.modified_s))))
}

fn own_journal(running: &Running, now: i64) -> Option<Log> {
    let (name, matches) = match &running.unit {
        Some(unit) => (format!("the journal of {unit}"), vec![format!("--unit={unit}")]),
        None if running.pids.is_empty() => return None,
        None => ("the journal".to_owned(), running.pids.iter().map(|pid| format!("_PID={pid}")).collect()),
    };
    let lines = journal_lines(matches, now, |_| true);
    // Few services of an OCF agent write to it.
    (running.unit.is_some() || lines.as_ref().is_ok_and(|lines| !lines.is_empty()))
        .then_some(Log { name, lines })
}

/// The kernel's kills for lack of memory, of processes with the service's names or in its unit.
fn kills(running: &Running, now: i64) -> Option<Log> {
    let mut marks: Vec<String> = running.pids.iter().map(|pid| format!("({})", name_of(*pid))).collect();
    // The name of an interpreter says little, so a unit is known by its control group alone.
    if let Some(unit) = &running.unit {
        marks = vec![format!("/{unit},task=")];
    }
    let is_kill = |text: &str| {
        (text.contains("Killed process") || text.starts_with("oom-kill:"))
            && marks.iter().any(|mark| text.contains(mark))
    };
    let matches = vec![format!("--since=@{}", now - PERIOD_S), "_TRANSPORT=kernel".to_owned()];
    let lines = journal_lines(matches, now, is_kill).ok().filter(|lines| !lines.is_empty())?;
    Some(Log { name: "the kernel's log".to_owned(), lines: Ok(lines) })
}

fn journal_lines(
    matches: Vec<String>,
    now: i64,
    is_wanted: impl Fn(&str) -> bool,
) -> Result<Vec<Line>, String> {
    let options = ["--boot", "--reverse", "--output=json", "--output-fields=MESSAGE,PRIORITY", "--quiet"];
    let arguments =
        options.into_iter().map(str::to_owned).chain([format!("--lines={JOURNAL_LINES}")]).chain(matches);
    let output = output_of("journalctl", arguments.collect(), JOURNAL_TIMEOUT_MS)?;
    let parse = |line: &str| {
        let entry: Value = serde_json::from_str(line).ok()?;
        let priority = entry["PRIORITY"].as_str().and_then(|text| text.parse().ok());
        Some((journal::message_of(&entry)?, journal::time_s(&entry).map(|time| now - time), priority))
    };
    let parsed: Vec<(String, Option<i64>, Option<u8>)> = output.lines().rev().filter_map(parse).collect();
    let entries =
        parsed.iter().map(|(text, age_s, priority)| Entry { text, age_s: *age_s, priority: *priority });
    Ok(excerpt::select(&Vec::from_iter(entries.filter(|entry| is_wanted(entry.text)))))
}
