//! `resource enable`, `disable`, `manage` and `unmanage`, and the safe and simulated forms of `disable`.

use crate::Done;
use crate::commands::wait;
use crate::context::Context;
use crate::failure::Failure;
use crate::output::reports;
use rhapsody_ops::resource::switch::{ManageRequest, Request};
use rhapsody_ops::{Call, table};
use rhapsody_rest as rest;
use rhapsody_rest::resource::Disable;

pub fn enable(context: &mut Context, words: &[String]) -> Done {
    require_ids(words, "enable")?;
    super::refuse_stonith(context, words, Some("enable"))?;
    wait::check_option(context)?;
    context.change(table::RESOURCE_ENABLE, &request(context, words))
}

pub fn disable(context: &mut Context, words: &[String]) -> Done {
    require_ids(words, "disable")?;
    let options = &context.options;
    for name in ["--safe", "--simulate"] {
        if options.has(name) && options.has("-f") {
            return Err(match name {
                "--safe" => Failure::message("'--safe' cannot be used with '-f'"),
                _ => Failure::message("Only one of '--simulate', '-f' can be used"),
            });
        }
    }
    if options.has("--brief") && !options.has("--safe") && !options.has("--simulate") {
        return Err(Failure::message("'--brief' cannot be used without '--simulate' or '--safe'"));
    }
    let (safe, simulate) = (options.has("--safe"), options.has("--simulate"));
    super::refuse_stonith(context, words, Some("disable"))?;
    if simulate {
        return simulate_disable(context, words);
    }
    if safe {
        return disable_safely(context, words);
    }
    wait::check_option(context)?;
    context.change(table::RESOURCE_DISABLE, &request(context, words))
}

/// Like `disable --safe`, except that `--force` skips the check of other resources.
pub fn safe_disable(context: &mut Context, words: &[String]) -> Done {
    require_ids(words, "safe-disable")?;
    super::refuse_stonith(context, words, Some("disable"))?;
    if context.options.has("--simulate") {
        return simulate_disable(context, words);
    }
    if context.options.force() {
        eprintln!("Warning: '--force' was given, so the effect on other resources is not checked");
        wait::check_option(context)?;
        context.change(table::RESOURCE_DISABLE, &request(context, words))?;
        return Ok(());
    }
    disable_safely(context, words)
}

fn disable_safely(context: &mut Context, words: &[String]) -> Done {
    wait::check_option(context)?;
    let strict = !context.options.has("--no-strict");
    let request = Disable { resource_or_tag_ids: words.to_vec(), strict, ..Disable::default() };
    if context.options.has("--brief") {
        // Print only the first line of each error.
        return match context.change_raw(rest::RESOURCE_DISABLE_SAFE, &request)? {
            response if response.succeeded => Ok(()),
            response => {
                for report in response.reports.iter().filter(|report| report.is_error()) {
                    let line = reports::line(report);
                    eprintln!("{}", line.lines().next().unwrap_or_default());
                }
                Err(Failure::Reported)
            }
        };
    }
    context.change(rest::RESOURCE_DISABLE_SAFE, &request)?;
    Ok(())
}

fn simulate_disable(context: &mut Context, words: &[String]) -> Done {
    let strict = !context.options.has("--no-strict");
    let request = Disable { resource_or_tag_ids: words.to_vec(), strict, ..Disable::default() };
    let simulation = context.run(rest::RESOURCE_DISABLE_SIMULATE, &request)?;
    if context.options.has("--brief") {
        for id in simulation.other_affected_resource_list {
            context.line(id);
        }
        return Ok(());
    }
    context.line(simulation.plaintext_simulated_status.trim_end());
    Ok(())
}

fn require_ids(words: &[String], verb: &str) -> Done {
    match words.is_empty() {
        true => Err(Failure::Message(format!("You must specify resource(s) to {verb}"))),
        false => Ok(()),
    }
}

fn request(context: &Context, words: &[String]) -> Request {
    Request { resource_or_tag_ids: words.to_vec(), force_flags: context.force_flags() }
}

pub fn manage(context: &mut Context, words: &[String]) -> Done {
    switch_managed(context, words, "manage", table::RESOURCE_MANAGE)
}

pub fn unmanage(context: &mut Context, words: &[String]) -> Done {
    switch_managed(context, words, "unmanage", table::RESOURCE_UNMANAGE)
}

fn switch_managed(
    context: &mut Context,
    words: &[String],
    verb: &str,
    operation: Call<ManageRequest, ()>,
) -> Done {
    require_ids(words, verb)?;
    super::refuse_stonith(context, words, None)?;
    let request =
        ManageRequest { resource_or_tag_ids: words.to_vec(), with_monitor: context.options.has("--monitor") };
    context.change(operation, &request)
}
