//! The commands that serve a command line on another machine.

mod instances;
mod summary;

pub use instances::peer_instances;
pub use summary::summary;

use super::access::hosts::{self, unreachable_report};
use super::cib;
use crate::auth::{SUPERUSER, User, tokens};
use crate::local::cluster_files;
use crate::peers::known_hosts::Host;
use crate::peers::{self, PeerError, PeerRequest};
use crate::run::{Ctx, Done, stop_unless};
use rhapsody_agents_catalog::{AgentName, Agents, Validation};
use rhapsody_ops::cluster::setup::NODES_MAX;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::PCSD_ACCEPT_TOKEN;
use rhapsody_requests::hosts::AcceptToken;
use rhapsody_requests::workstation::{Logins, ValidateOptions};
use std::collections::BTreeMap;

/// Exchanges a user's logins for hosts' tokens, and stores all of those or none. The logins are not stored, because
/// they end with the user's password.
pub async fn exchange_logins(ctx: &Ctx, params: Logins) -> Done {
    if params.hosts.is_empty() || params.hosts.len() > NODES_MAX {
        return Err(ctx.stop(messages::invalid_hosts(NODES_MAX)));
    }
    let known_hosts = &hosts::load(ctx)?.known_hosts;
    // The workstation may know another machine by the name of a node.
    let nodes = &if params.replace_nodes { Vec::new() } else { cluster_files::node_names(&ctx.app) };
    let exchanges = params.hosts.into_iter().map(|(name, login)| async move {
        if let Some(known) = known_hosts.get(&name)
            && (nodes.contains(&name) || is_usable(ctx, &name, known, &login).await)
        {
            return None;
        }
        let host = exchange(ctx, &name, login).await.ok();
        Some((name, host))
    });
    let added: BTreeMap<_, _> =
        futures_util::future::join_all(exchanges).await.into_iter().flatten().collect();
    stop_unless(added.values().all(Option::is_some))?;
    hosts::distribute(ctx, &added).await
}

/// Whether this host already has a working token for the machine of `login`.
async fn is_usable(ctx: &Ctx, name: &str, known: &Host, login: &Host) -> bool {
    let is_same_machine =
        known.cert_sha256 == login.cert_sha256 || known.destinations(name) == login.destinations(name);
    let request = PeerRequest::get("remote/check_auth", &ctx.user);
    is_same_machine && peers::send(&ctx.app, name, known, &request).await.is_ok()
}

/// Has a host accept a new token. It permits that only to hacluster's login, so the caller gains nothing.
async fn exchange(ctx: &Ctx, name: &str, login: Host) -> Done<Host> {
    let refuse = |reason: &str| {
        let text = format!("{reason}; run 'rhapsody host auth {name} -u {SUPERUSER}'");
        ctx.fail(Report::error(messages::request_refused(text)).on_node(name))
    };
    if login.cert_sha256.is_none() {
        return Err(refuse("the login has no certificate"));
    }
    let token = tokens::random_hex().map_err(|error| ctx.stop(messages::unable_to_save_tokens(error)))?;
    // A superuser's request names no other user, so the host judges the owner of the login.
    let mut sender = User::superuser();
    sender.origin = ctx.user.origin.clone();
    let params = PCSD_ACCEPT_TOKEN.params(&AcceptToken { token: token.clone() });
    let request = PeerRequest::command(PCSD_ACCEPT_TOKEN.name, &sender, &params);
    match peers::send(&ctx.app, name, &login, &request).await.and_then(|text| peers::command_result(&text)) {
        Ok(_) => Ok(Host { token, ..login }),
        Err(PeerError::NotAuthenticated) => Err(refuse("your login has ended")),
        Err(PeerError::Refused(reason)) => {
            Err(refuse(&format!("your login cannot add this host ({reason})")))
        }
        Err(error) => Err(ctx.fail(unreachable_report(name, &request.path, &error))),
    }
}

/// Runs `validate-all`, as the creation of a resource does.
pub async fn validate(ctx: &Ctx, params: ValidateOptions) -> Done<Option<Result<(), String>>> {
    // A user whom the ACLs lock out could not try that creation either.
    cib::current(ctx).await?;
    let name = AgentName::parse(&params.agent).map_err(|message| ctx.stop(message))?;
    let (agents, options) = (ctx.app.agents.clone(), Vec::from_iter(params.options));
    let running = tokio::task::spawn_blocking(move || {
        agents.metadata(&name).ok().filter(|metadata| metadata.has_action("validate-all"))?;
        match agents.validate(&name, &options) {
            Validation::Valid => Some(Ok(())),
            Validation::Invalid(output) => Some(Err(output)),
            Validation::Unknown => None,
        }
    });
    running.await.map_err(|_| ctx.stop(messages::internal_error()))
}
