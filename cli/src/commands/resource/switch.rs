//! `resource enable`, `disable`, `manage` and `unmanage`, and the safe and simulated forms of `disable`.

use super::configured::refuse_fence_devices;
use crate::Done;
use crate::commands::wait;
use crate::context::Context;
use crate::failure::Failure;
use crate::options::Options;
use crate::output::reports;
use rhapsody_ops::resource::switch::{ManageRequest, Request};
use rhapsody_ops::{Call, table};
use rhapsody_requests as requests;
use rhapsody_requests::resource::Disable;

pub fn enable(context: &mut Context, ids: &[String]) -> Done {
    require_ids(ids, "enable")?;
    refuse_fence_devices(context, ids, Some("enable"))?;
    change_target_role(context, ids, table::RESOURCE_ENABLE)
}

pub fn disable(context: &mut Context, ids: &[String]) -> Done {
    require_ids(ids, "disable")?;
    check_disable_options(&context.options)?;
    refuse_fence_devices(context, ids, Some("disable"))?;
    if context.options.has("--simulate") {
        simulate_disable(context, ids)
    } else if context.options.has("--safe") {
        disable_safely(context, ids)
    } else {
        change_target_role(context, ids, table::RESOURCE_DISABLE)
    }
}

/// Like `disable --safe`, except that `--force` skips the check of other resources.
pub fn safe_disable(context: &mut Context, ids: &[String]) -> Done {
    require_ids(ids, "safe-disable")?;
    refuse_fence_devices(context, ids, Some("disable"))?;
    if context.options.has("--simulate") {
        simulate_disable(context, ids)
    } else if context.options.force() {
        eprintln!("Warning: '--force' was given, so the effect on other resources is not checked");
        change_target_role(context, ids, table::RESOURCE_DISABLE)
    } else {
        disable_safely(context, ids)
    }
}

pub fn manage(context: &mut Context, ids: &[String]) -> Done {
    require_ids(ids, "manage")?;
    change_managed(context, ids, table::RESOURCE_MANAGE)
}

pub fn unmanage(context: &mut Context, ids: &[String]) -> Done {
    require_ids(ids, "unmanage")?;
    change_managed(context, ids, table::RESOURCE_UNMANAGE)
}

/// Runs the operation that enables or disables the resources. `stonith enable` and `disable` also call this.
pub fn change_target_role(context: &mut Context, ids: &[String], operation: Call<Request, ()>) -> Done {
    wait::check_option(context)?;
    let request = Request { resource_or_tag_ids: ids.to_vec(), force_flags: context.force_flags() };
    context.change(operation, &request)
}

fn change_managed(context: &mut Context, ids: &[String], operation: Call<ManageRequest, ()>) -> Done {
    refuse_fence_devices(context, ids, None)?;
    let request =
        ManageRequest { resource_or_tag_ids: ids.to_vec(), with_monitor: context.options.has("--monitor") };
    context.restrict(operation, &request)
}

fn require_ids(ids: &[String], verb: &str) -> Done {
    if ids.is_empty() {
        return Err(Failure::Message(format!("You must specify resource(s) to {verb}")));
    }
    Ok(())
}

fn check_disable_options(options: &Options) -> Done {
    if options.has("--safe") && options.has("-f") {
        return Err(Failure::message("'--safe' cannot be used with '-f'"));
    }
    if options.has("--simulate") && options.has("-f") {
        return Err(Failure::message("Only one of '--simulate', '-f' can be used"));
    }
    if options.has("--brief") && !options.has("--safe") && !options.has("--simulate") {
        return Err(Failure::message("'--brief' cannot be used without '--simulate' or '--safe'"));
    }
    Ok(())
}

/// Disables the resources, unless that would affect other resources.
fn disable_safely(context: &mut Context, ids: &[String]) -> Done {
    wait::check_option(context)?;
    let request = disable_request(context, ids);
    if !context.options.has("--brief") {
        context.change(requests::RESOURCE_DISABLE_SAFE, &request)?;
        return Ok(());
    }
    let response = context.change_raw(requests::RESOURCE_DISABLE_SAFE, &request)?;
    if response.succeeded {
        return Ok(());
    }
    // `--brief` prints only the first line of each error.
    for report in response.reports.iter().filter(|report| report.is_error()) {
        eprintln!("{}", reports::line(report).lines().next().unwrap_or_default());
    }
    Err(Failure::Reported)
}

/// Prints the effects of disabling the resources, or with `--brief` only the ids of the other affected resources.
fn simulate_disable(context: &mut Context, ids: &[String]) -> Done {
    let request = disable_request(context, ids);
    let simulation = context.run(requests::RESOURCE_DISABLE_SIMULATE, &request)?;
    if context.wants_json() {
        return context.json(&simulation);
    }
    if context.options.has("--brief") {
        simulation.other_affected_resource_list.iter().for_each(|id| context.line(id));
    } else {
        context.line(simulation.plaintext_simulated_status.trim_end());
    }
    Ok(())
}

fn disable_request(context: &Context, ids: &[String]) -> Disable {
    let strict = !context.options.has("--no-strict");
    Disable { resource_or_tag_ids: ids.to_vec(), strict, ..Disable::default() }
}
