//! Computes the full status from the files of `-f` and `--corosync_conf`, without a cluster.

use super::full::Fetched;
use super::{glance, model, services};
use crate::commands::cluster;
use crate::context::Context;
use crate::failure::Failure;
use crate::target::conf_file;
use crate::version::is_called_pcs;
use rhapsody_cib::{Cib, Element};
use rhapsody_ops::nvset;
use rhapsody_ops::resource::tree;
use rhapsody_reports::conditions::Kind;
use rhapsody_status::{AgentStderr, PcsOptions, Status, Surroundings, Warning};

pub fn status(context: &mut Context, options: PcsOptions) -> Result<Fetched, Failure> {
    let membership = conf_file::membership(context)?;
    let cib = model::cib(context)?;
    let mut status = Status::new(&cib, model::now());
    // The warnings of `cluster verify` replace the advice for a running cluster. Only misread settings remain.
    status.warnings.retain(|warning| warning.is(Kind::SettingMisread));
    let warnings = fence_option_warnings(&cib).into_iter().chain(verify_warnings(&cib));
    status.warnings.extend(warnings.map(|text| Warning::from(&Kind::Verify.says(text))));
    let json = serde_json::json!(status);
    let mut surroundings = Surroundings {
        cluster_name: membership.map(|membership| membership.cluster_name),
        ..Surroundings::default()
    };
    if is_called_pcs() {
        status.hide_names_in_warnings();
    } else {
        surroundings.agent_stderr = AgentStderr::all(&cib);
    }
    let text = status.pcs_text(&surroundings, options);
    let mut fetched = Fetched { text, status: json, problems: Vec::new(), overview: None };
    if glance::is_wanted(&context.options) {
        let (mut overview, problems) = services::of_cib(surroundings.cluster_name.as_deref(), &cib);
        let unlisted =
            status.warnings.into_iter().filter(|it| problems.iter().all(|other| other.sentence() != it.text));
        overview.warnings.extend(unlisted.map(|it| it.text));
        (fetched.overview, fetched.problems) = (Some(overview), problems);
    }
    Ok(fetched)
}

/// Returns the findings of `cluster verify`, followed by its verdict.
fn verify_warnings(cib: &Cib) -> Vec<String> {
    let problems = cluster::problems(cib);
    let mut warnings = cluster::upgrade_warnings(cib);
    warnings.extend(problems.iter().map(cluster::Problem::to_string));
    if problems.iter().any(|problem| problem.is_error) {
        warnings.push("Configuration invalid".to_owned());
    } else if !problems.is_empty() {
        warnings.push("Configuration may need attention".to_owned());
    }
    warnings
}

/// Returns warnings for options of fence devices that are accepted but discouraged.
fn fence_option_warnings(cib: &Cib) -> Vec<String> {
    let mut warnings = Vec::new();
    if let Some(ids) = fence_devices_where(cib, has_action) {
        warnings.push(format!(
            "Following stonith devices have the 'action' option set, it is recommended to set \
             'pcmk_off_action', 'pcmk_reboot_action' instead: {ids}"
        ));
    }
    if let Some(ids) = fence_devices_where(cib, has_unsafe_cycle) {
        warnings.push(format!(
            "Following stonith devices have the 'method' option set to 'cycle' which is potentially \
             dangerous, please consider using 'onoff': {ids}"
        ));
    }
    warnings
}

/// Lists the quoted ids of the fence devices that meet `condition`. Returns `None` if there are none.
fn fence_devices_where(cib: &Cib, condition: fn(&Cib, Element) -> bool) -> Option<String> {
    let ids: Vec<String> = tree::primitives(cib)
        .into_iter()
        .filter(|primitive| tree::is_stonith(cib, *primitive) && condition(cib, *primitive))
        .map(|device| format!("'{}'", tree::id(cib, device)))
        .collect();
    (!ids.is_empty()).then(|| ids.join(", "))
}

fn has_action(cib: &Cib, device: Element) -> bool {
    nvset::value(cib, device, "instance_attributes", "action").is_some()
}

/// `method=cycle` is safe only with sbd, because a node that sbd resets is certainly down before it comes back.
fn has_unsafe_cycle(cib: &Cib, device: Element) -> bool {
    nvset::value(cib, device, "instance_attributes", "method") == Some("cycle")
        && cib.attr(device, "type") != Some("fence_sbd")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn method_cycle_gets_a_warning_except_with_sbd() {
        let device = |id: &str, agent: &str| {
            format!(
                r#"<primitive id="{id}" class="stonith" type="{agent}"><instance_attributes id="{id}-ia">
                   <nvpair id="{id}-m" name="method" value="cycle"/></instance_attributes></primitive>"#
            )
        };
        let text = format!(
            "<cib><configuration><crm_config/><nodes/><resources>{}{}</resources><constraints/>
             </configuration><status/></cib>",
            device("disk", "fence_sbd"),
            device("power", "fence_apc")
        );
        let warnings = fence_option_warnings(&Cib::parse(&text).unwrap());
        assert_eq!(warnings.len(), 1);
        assert!(warnings[0].ends_with("'onoff': 'power'"), "{warnings:?}");
    }
}
