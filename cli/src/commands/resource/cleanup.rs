//! `resource cleanup` clears failures, and `resource refresh` clears the whole operation history.

use crate::Done;
use crate::commands::usage;
use crate::context::Context;
use crate::dry_run::run_or_preview;
use crate::failure::Failure;
use crate::grammar::{self, Pairs};
use rhapsody_requests as requests;
use rhapsody_requests::resource::{Cleanup, Refresh};

pub fn cleanup(context: &mut Context, words: &[String]) -> Done {
    let (resource, mut filters) = resource_and_filters(words)?;
    let node = filters.shift_remove("node");
    let operation = filters.shift_remove("operation");
    let interval = filters.shift_remove("interval");
    if !filters.is_empty() {
        return Err(usage());
    }
    if interval.is_some() && operation.is_none() {
        return Err(Failure::message("operation must be specified when interval is specified"));
    }
    let strict = context.options.has("--strict");
    let request = Cleanup { resource, node, operation, interval, strict };
    run_or_preview(context, requests::RESOURCE_CLEANUP, &request)
}

pub fn refresh(context: &mut Context, words: &[String]) -> Done {
    let (resource, mut filters) = resource_and_filters(words)?;
    let node = filters.shift_remove("node");
    if !filters.is_empty() {
        return Err(usage());
    }
    let strict = context.options.has("--strict");
    let request = Refresh { resource, node, strict };
    context.run(requests::RESOURCE_REFRESH, &request).map(|_| ())
}

/// Parses an optional resource id and `name=value` filters, in any order.
fn resource_and_filters(words: &[String]) -> Result<(Option<String>, Pairs), Failure> {
    let (filters, ids): (Vec<String>, Vec<String>) =
        words.iter().cloned().partition(|word| word.contains('='));
    if ids.len() > 1 {
        return Err(usage());
    }
    Ok((ids.into_iter().next(), grammar::pairs(&filters)?))
}
