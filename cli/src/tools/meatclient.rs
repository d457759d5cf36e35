//! `meatclient`: lets an operator confirm that a machine is down, when `stonith:meatware` requests it.

use super::args::{Arg, Args, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::store::Store;
use crate::commands::confirm;
use rhapsody_reports::core::Request;

const OPTIONS: &[Opt] = &[('c', "client", Arg::Yes), ('?', "help", Arg::No)];

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("Usage: meatclient -c NODE");
        return Ok(Exit::Ok);
    }
    let node =
        args.value("client").ok_or_else(|| Problem::usage("no node was named; use meatclient -c NODE"))?;
    let warning = format!(
        "WARNING: If node {node} is not switched off, its services will run twice and data will be corrupted."
    );
    if !matches!(confirm::prompt(&warning), Ok(true)) {
        return Err(Problem::new(Exit::Error, "Canceled, nothing was changed"));
    }
    Store::open("meatclient")?.request(Request::ConfirmFenced { node: node.to_owned() })?;
    say!("Node: {node} confirmed fenced");
    Ok(Exit::Ok)
}
