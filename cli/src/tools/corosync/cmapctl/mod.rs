//! A read-only `corosync-cmapctl`: shows corosync.conf and the cluster's runtime values as cmap keys.

mod icmap;
mod stats;

use super::{parse_args, tool_error};
use crate::settings;
use crate::target::conf_file;
use crate::tools::args::{Arg, Args, Opt};
use crate::tools::exit::{Exit, Outcome, Problem};
use crate::tools::store::{Store, unexpected};
use rhapsody_conf::Conf;
use rhapsody_engine::EngineKind;
use rhapsody_host::Paths;
use rhapsody_reports::core::{Member, Request, Response};
use std::collections::BTreeMap;
use std::fmt::Display;

const OPTIONS: &[Opt] = &[
    ('b', "binary", Arg::No),
    ('g', "get", Arg::No),
    ('q', "quiet", Arg::No),
    ('m', "map", Arg::Yes),
    ('s', "set", Arg::No),
    ('d', "delete", Arg::No),
    ('D', "delete-prefix", Arg::No),
    ('t', "track", Arg::No),
    ('T', "track-prefix", Arg::No),
    ('C', "clear", Arg::Yes),
    ('p', "load", Arg::Yes),
    ('h', "help", Arg::No),
];

const HELP: &str = "\
Usage: corosync-cmapctl [-b] [-m icmap|stats] [KEY-PREFIX...]
       corosync-cmapctl [-b] [-q] -g KEY...";

/// The entries of a map, by key.
type Map = BTreeMap<String, Entry>;

/// The value of a key, with the type in which Corosync would store it.
struct Entry {
    value_type: Type,
    value: String,
}

#[derive(Clone, Copy)]
enum Type {
    U8,
    U32,
    Str,
}

impl Entry {
    fn new(value_type: Type, value: impl Display) -> Entry {
        Entry { value_type, value: value.to_string() }
    }

    fn line(&self, key: &str) -> String {
        let type_name = match self.value_type {
            Type::U8 => "u8",
            Type::U32 => "u32",
            Type::Str => "str",
        };
        format!("{key} ({type_name}) = {}", self.value)
    }
}

pub fn run(words: &[String]) -> Outcome {
    let args = parse_args(OPTIONS, words)?;
    if args.has("help") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    refuse_unsupported(&args)?;
    let map = match args.value("map").unwrap_or("icmap") {
        "icmap" => read_icmap()?,
        "stats" => read_stats()?,
        other => return Err(tool_error(format!("there is no map '{other}'; use icmap or stats"))),
    };
    Ok(if args.has("get") { print_keys(&map, &args) } else { print_by_prefix(&map, &args.rest) })
}

fn refuse_unsupported(args: &Args) -> Result<(), Problem> {
    if args.has_any(&["set", "delete", "delete-prefix", "clear", "load"]) {
        return Err(tool_error(
            "keys can only be read here: change corosync.conf on this node and run \
             'corosync-cfgtool -R', or use 'rhapsody cluster config update'",
        ));
    }
    if args.has_any(&["track", "track-prefix"]) {
        return Err(tool_error("keys cannot be tracked; 'rhapsody log --follow' shows changes"));
    }
    Ok(())
}

/// Prints the keys that the arguments name. The exit code is an error if one of them is missing.
fn print_keys(map: &Map, args: &Args) -> Exit {
    let mut exit = Exit::Ok;
    for key in &args.rest {
        match map.get(key) {
            Some(entry) if args.has("quiet") => say!("{}", entry.value),
            Some(entry) => say!("{}", entry.line(key)),
            None => {
                eprintln!("Can't get key {key}. Error CS_ERR_NOT_EXIST");
                exit = Exit::Error;
            }
        }
    }
    exit
}

/// Prints the keys that begin with one of the prefixes, or all keys. The exit code is an error if no prefix matches.
fn print_by_prefix(map: &Map, prefixes: &[String]) -> Exit {
    let mut exit = if prefixes.is_empty() { Exit::Ok } else { Exit::Error };
    for (key, entry) in map {
        if prefixes.is_empty() || prefixes.iter().any(|prefix| key.starts_with(prefix)) {
            say!("{}", entry.line(key));
            exit = Exit::Ok;
        }
    }
    exit
}

fn read_icmap() -> Result<Map, Problem> {
    let mut store = open_store()?;
    let (local_node, members) = request_members(&mut store)?;
    let quorum = match request(&mut store, Request::Quorum)? {
        Response::Quorum(quorum) => quorum,
        other => return Err(unexpected(&other)),
    };
    let in_force = conf_of_core();
    let path_on_disk = settings::corosync_conf().filter(|_| in_force.is_none());
    let Some(conf) = in_force.or_else(|| conf_file::of_this_host().ok()?) else {
        return Err(tool_error("corosync.conf of this node cannot be read"));
    };
    let mut map = icmap::from_conf(&conf);
    // The file on disk only restores the old form of some keys. If it cannot be read, the effective values stay.
    if let Some(written) = path_on_disk.and_then(|path| conf_file::read(path.to_str()?).ok()) {
        icmap::restore_written_totem(&mut map, &written);
    }
    icmap::add_runtime_keys(&mut map, &local_node, &members, &quorum);
    icmap::add_totem_timings(&mut map, conf.settings().token_ms);
    Ok(map)
}

/// The corosync.conf that the embedded core uses, which the disk need not have. The core records none if it discovers
/// the nodes, and only root can read its record.
fn conf_of_core() -> Option<Conf> {
    let paths = Paths::from_env();
    let conf = conf_file::read(paths.corosync_conf_in_force().to_str()?).ok()?;
    (rhapsody_engine::detect(&paths) == EngineKind::Embedded).then_some(conf)
}

fn read_stats() -> Result<Map, Problem> {
    let mut store = open_store()?;
    let (_, members) = request_members(&mut store)?;
    match request(&mut store, Request::Statistics)? {
        Response::Statistics { values } => Ok(stats::map(&members, &values)),
        other => Err(unexpected(&other)),
    }
}

fn open_store() -> Result<Store, Problem> {
    Store::open("corosync-cmapctl").map_err(|problem| tool_error(problem.text))
}

fn request(store: &mut Store, request: Request) -> Result<Response, Problem> {
    store.request(request).map_err(|problem| tool_error(problem.text))
}

/// Returns the name of this node, and all members.
fn request_members(store: &mut Store) -> Result<(String, Vec<Member>), Problem> {
    match request(store, Request::Members)? {
        Response::Members { local, members, .. } => Ok((local, members)),
        other => Err(unexpected(&other)),
    }
}
