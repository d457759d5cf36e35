//! `cluster report`: collects the diagnostic data of all nodes for a period into one tarball.

use crate::Done;
use crate::commands::config::tarball::{self, EXTENSION};
use crate::commands::log::time::{self, DAY_S, to_timestamp};
use crate::commands::usage;
use crate::context::Context;
use crate::failure::Failure;
use crate::target::file::now;
use rhapsody_requests as requests;
use rhapsody_requests::journal::ReportOf;
use std::path::Path;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    let [destination] = words else { return Err(usage()) };
    let (from, to) = period(context)?;
    let stem = destination.trim_end_matches(EXTENSION);
    let path = format!("{stem}{EXTENSION}");
    let force = context.options.force() || context.options.has("--overwrite");
    tarball::refuse_overwrite(&path, force)?;
    let top_directory = Path::new(stem).file_name().unwrap_or_default();
    let request = ReportOf {
        from: to_timestamp(from),
        to: to_timestamp(to),
        folder: top_directory.to_string_lossy().into_owned(),
    };
    let response = context.run(requests::CLUSTER_REPORT, &request)?;
    tarball::write(&path, &tarball::decode(&response)?, force)?;
    eprintln!("The report is in '{path}'; its configuration is shown without passwords and keys");
    Ok(())
}

/// Returns the start and the end of the period. By default it is the last day.
fn period(context: &Context) -> Result<(i64, i64), Failure> {
    let from = time::from_option(&context.options, "--from")?;
    let to = time::from_option(&context.options, "--to")?;
    if from.is_none() && to.is_some() {
        return Err(Failure::message("--to requires --from"));
    }
    let to = to.unwrap_or_else(now);
    let from = from.unwrap_or(to - DAY_S);
    if from > to {
        return Err(Failure::message("--from is later than --to"));
    }
    Ok((from, to))
}
