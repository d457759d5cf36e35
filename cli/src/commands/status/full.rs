//! `status` and `status xml`: print the full status, from pcsd or computed from files.

use super::model;
use crate::Done;
use crate::colour;
use crate::commands::{cluster, resource, usage};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::json;
use crate::target_conf;
use rhapsody_cib::Cib;
use rhapsody_ops::nvset;
use rhapsody_ops::resource::tree;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use rhapsody_rest::state::{Shown, StatusOf};
use rhapsody_status::{PcsOptions, Sections, Show, Status, Surroundings, Warning};
use serde_json::Value;

pub fn run(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    let is_json = context.format(&["json", "text"])? == "json";
    match (context.options.has("-f"), context.options.has("--corosync_conf")) {
        (true, false) => {
            return Err(Failure::message("When -f is specified, --corosync_conf must be specified as well"));
        }
        (false, true) => {
            return Err(Failure::message("When --corosync_conf is specified, -f must be specified as well"));
        }
        _ => {}
    }
    if context.options.has("--follow") {
        return super::follow::run(context, is_json);
    }
    let shown = get(context)?;
    if is_json {
        context.line(json::pretty(&shown.status));
        return Ok(());
    }
    let mut text = shown.text.trim_end().to_owned();
    if context.options.has("--full")
        && shown.status["failures"].as_array().is_some_and(|failures| !failures.is_empty())
    {
        text.extend(
            resource::unit_failures::lines(context, None).into_iter().map(|line| format!("\n{line}")),
        );
    }
    colour::print_status(context, &text)
}

pub fn get(context: &mut Context) -> Result<Shown<Value>, Failure> {
    let (full, hide_inactive) = (context.options.has("--full"), context.options.has("--hide-inactive"));
    if context.options.has("-f") {
        return from_files(context, PcsOptions { full, hide_inactive });
    }
    let response = context.run_raw(rest::STATUS, &StatusOf { full, hide_inactive })?;
    serde_json::from_value(context.handle_response(response)?)
        .map_err(|error| Failure::Message(error.to_string()))
}

pub fn xml(context: &mut Context, words: &[String]) -> Done {
    if !words.is_empty() {
        return Err(usage());
    }
    if context.options.has("-f") {
        let request = "crm_mon --one-shot --inactive --output-as xml";
        let text = model::get(context)?.xml(request, &Show { inactive: true, ..Show::only(Sections::ALL) });
        context.line(text.trim_end());
        return Ok(());
    }
    let response = context.run(rest::STATUS_XML, &Nothing {})?;
    context.line(response.trim_end());
    Ok(())
}

fn from_files(context: &mut Context, options: PcsOptions) -> Result<Shown<Value>, Failure> {
    let membership = target_conf::membership(context)?;
    let cib = model::cib(context)?;
    let mut status = Status::new(&cib, model::now());
    // For a file, the warnings are those of `cluster verify` instead of the advice that a running cluster gets.
    let mut warnings = fencing_options(&cib);
    let problems = cluster::problems(&cib);
    let invalid = problems.iter().any(|problem| problem.is_error);
    let has_problems = !problems.is_empty();
    warnings.extend(cluster::upgrade_warnings(&cib));
    warnings.extend(problems.iter().map(cluster::Problem::to_string));
    if has_problems {
        let verdict = if invalid { "Configuration invalid" } else { "Configuration may need attention" };
        warnings.push(verdict.to_owned());
    }
    status.warnings.retain(|warning| warning.code == "SETTING_MISREAD");
    status.warnings.extend(warnings.into_iter().map(|text| Warning { code: "VERIFY", text }));
    let surroundings = Surroundings {
        cluster_name: membership.map(|names| names.cluster_name),
        agent_stderr: rhapsody_status::AgentStderr::all(&cib),
        ..Surroundings::default()
    };
    Ok(Shown { text: status.pcs_text(&surroundings, options), status: serde_json::json!(status) })
}

/// Returns warnings for options of fence devices that are accepted but discouraged.
fn fencing_options(cib: &Cib) -> Vec<String> {
    let devices_with = |option: &str, matches: fn(Option<&str>, &str) -> bool| -> Vec<String> {
        let devices = tree::primitives(cib).into_iter().filter(|device| tree::is_stonith(cib, *device));
        devices
            .filter(|device| {
                nvset::value(cib, *device, "instance_attributes", option)
                    .is_some_and(|value| matches(cib.attr(*device, "type"), value))
            })
            .map(|device| format!("'{}'", tree::id(cib, device)))
            .collect()
    };
    let mut warnings = Vec::new();
    let action = devices_with("action", |_, _| true);
    if !action.is_empty() {
        warnings.push(format!(
            "Following stonith devices have the 'action' option set, it is recommended to set 'pcmk_off_action', \
             'pcmk_reboot_action' instead: {}",
            action.join(", ")
        ));
    }
    // `cycle` is safe with sbd, because a node that sbd resets is certainly down before it comes back.
    let cycle = devices_with("method", |agent, method| method == "cycle" && agent != Some("fence_sbd"));
    if !cycle.is_empty() {
        warnings.push(format!(
            "Following stonith devices have the 'method' option set to 'cycle' which is potentially dangerous, please \
             consider using 'onoff': {}",
            cycle.join(", ")
        ));
    }
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn devices_other_than_sbd_are_warned_of_for_cycling() {
        let device = |id: &str, agent: &str| {
            format!(
                r#"<primitive id="{id}" class="stonith" type="{agent}"><instance_attributes id="{id}-ia">
                   <nvpair id="{id}-m" name="method" value="cycle"/></instance_attributes></primitive>"#
            )
        };
        let text = format!(
            "<cib><configuration><crm_config/><nodes/><resources>{}{}</resources><constraints/></configuration>
             <status/></cib>",
            device("disk", "fence_sbd"),
            device("power", "fence_apc")
        );
        let warnings = fencing_options(&Cib::parse(&text).unwrap());
        assert_eq!(warnings.len(), 1);
        assert!(warnings[0].ends_with("'onoff': 'power'"), "{warnings:?}");
    }
}
