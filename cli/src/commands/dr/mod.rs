//! `dr`: disaster recovery. Configures and shows the recovery site that takes over if this cluster is lost.

use super::{Acts, Need, Noun, Verb, no_arguments, usage};
use crate::Done;
use crate::context::Context;
use crate::failure::Failure;
use rhapsody_requests as requests;
use rhapsody_requests::Nothing;
use rhapsody_requests::dr::{Role, SetSite, SiteStatus, Sites};
use rhapsody_requests::state::StatusOf;

/// The exit code of `dr status` if a site did not report its status.
const SITE_UNREACHABLE: u8 = 2;

pub const NOUN: Noun = Noun {
    name: "dr",
    verbs: &[
        Verb::new("config", Acts::Cluster, &["--json"], config),
        Verb::new("status", Acts::Cluster, &["--full", "--hide-inactive", "--json"], status)
            .needs(Need::View),
        Verb::new("set-recovery-site", Acts::Cluster, &[], set_recovery_site),
        Verb::new("destroy", Acts::Cluster, &[], destroy),
    ],
};

fn role_name(role: Role) -> &'static str {
    match role {
        Role::Primary => "Primary",
        Role::Recovery => "Recovery",
    }
}

fn config(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let sites = context.run(requests::DR_CONFIG, &Nothing {})?;
    if context.wants_json() {
        return context.json(&sites);
    }
    config_lines(&sites).iter().for_each(|line| context.line(line));
    Ok(())
}

fn config_lines(sites: &Sites) -> Vec<String> {
    let mut lines = vec!["Local site:".to_owned(), format!("  Role: {}", role_name(sites.local.role))];
    for site in &sites.remote_sites {
        lines.push("Remote site:".to_owned());
        lines.push(format!("  Role: {}", role_name(site.role)));
        lines.push("  Nodes:".to_owned());
        let mut names: Vec<&str> = site.nodes.iter().map(|node| node.name.as_str()).collect();
        names.sort_unstable();
        lines.extend(names.iter().map(|name| format!("    {name}")));
    }
    lines
}

/// Prints the status of each site.
fn status(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    let request = StatusOf {
        full: context.options.has("--full"),
        hide_inactive: context.options.has("--hide-inactive"),
    };
    let statuses = context.run(requests::DR_STATUS, &request)?;
    if context.wants_json() {
        context.json(&statuses)?;
    } else {
        print_site_status(context, "Local", &statuses.local);
        for site in &statuses.remote {
            context.line("\n");
            print_site_status(context, "Remote", site);
        }
    }
    let all_reported =
        statuses.local.text.is_some() && statuses.remote.iter().all(|site| site.text.is_some());
    if all_reported { Ok(()) } else { Err(Failure::Code(SITE_UNREACHABLE)) }
}

fn print_site_status(context: &mut Context, label: &str, site: &SiteStatus) {
    context.line(format!("--- {label} cluster - {} site ---", role_name(site.role)));
    let text = site.text.as_deref().unwrap_or("Error: Unable to get status of the cluster from any node");
    context.line(text.trim_end());
}

fn set_recovery_site(context: &mut Context, words: &[String]) -> Done {
    let [node] = words else { return Err(usage()) };
    context.run(requests::DR_SET_RECOVERY_SITE, &SetSite { node: node.clone() })
}

fn destroy(context: &mut Context, words: &[String]) -> Done {
    no_arguments(words)?;
    context.run(requests::DR_DESTROY, &Nothing {})
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn sites_are_shown_as_pcs_shows_them() {
        let sites = json!({
            "local": {"role": "PRIMARY"},
            "remote_sites": [{"role": "RECOVERY", "nodes": [{"name": "n4"}, {"name": "n3"}]}],
        });
        let sites: Sites = serde_json::from_value(sites).unwrap();
        let shown = "Local site:\n  Role: Primary\nRemote site:\n  Role: Recovery\n  Nodes:\n    n3\n    n4";
        assert_eq!(config_lines(&sites).join("\n"), shown);
    }
}
