//! `cluster join`, on the host that joins.

use super::addresses::{self, Network};
use super::{Application, PATH, Verdict, has_cluster, own_entry, require_no_cluster};
use crate::auth::permissions;
use crate::commands::cluster::node;
use crate::commands::conf;
use crate::local::cluster_files;
use crate::peers::known_hosts::Host;
use crate::peers::{self, PeerError};
use crate::run::{Ctx, Done, Stop, stop_unless};
use rhapsody_host::files;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::join::JoinCluster;
use rhapsody_requests::join::token::Token;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

/// The member responds when the host has joined, or has been taken out again.
const TIMEOUT: Duration = Duration::from_secs(30 * 60);
const HOW_TO_REPEAT: &str =
    "run 'rhapsody cluster destroy --yes' here, and then 'rhapsody cluster join' with the same token";

/// A second join could be erased by the end of the first.
static JOINING: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

pub fn is_joining() -> bool {
    JOINING.try_lock().is_err()
}

/// Warns once of a join whose pcsd has ended. The members may not list this host, so a start alone may leave it by itself.
pub fn warn_of_interruption(ctx: &Ctx) {
    if !is_joining() && std::fs::remove_file(ctx.app.paths.join_unfinished()).is_ok() {
        ctx.warning(messages::join_failed(format!(
            "the join of this host was interrupted; unless 'rhapsody status' on a member shows it as online after this \
             start, {HOW_TO_REPEAT}"
        )));
    }
}

pub async fn run(ctx: &Ctx, request: JoinCluster) -> Done {
    let (token, text) = Token::find(&request.token).ok_or_else(|| {
        ctx.stop(messages::join_token_invalid(
            "this is not a whole join token; copy the line that 'rhapsody cluster join-token create' prints",
        ))
    })?;
    let refuse = |reason: String| ctx.stop(messages::join_refused(reason));
    let _joining =
        JOINING.try_lock().map_err(|_| refuse("a join is still running on this host".to_owned()))?;
    if has_files_for(ctx, &token) {
        return Err(refuse(format!(
            "this host already has the files of that cluster, so nothing was changed; unless 'rhapsody status' on a \
             member shows {} as online, {HOW_TO_REPEAT}",
            token.node
        )));
    }
    require_no_cluster(ctx)?;
    check_name(ctx, &token.node, request.force_flags.force())?;
    let network = Network::of_host();
    let links = network.choose(&token.links, &request.addrs).map_err(refuse)?;
    if !links.is_empty() {
        ctx.info(messages::join_addresses_chosen(
            &token.node,
            &Vec::from_iter(links.iter().map(IpAddr::to_string)),
        ));
    }
    // An address that the administrator has chosen for a link also serves the commands in that network.
    let on_link = |member: IpAddr| links.get(token.links.iter().position(|link| *link == member)?).copied();
    let sources =
        token.member.iter().filter_map(|it| on_link(it.ip()).or_else(|| network.lasting_source(it.ip())));
    let before = Before::read(ctx)?;
    let host = own_entry(ctx, addresses::destinations(&addresses::of_pcsd(&ctx.app, sources)))?;

    let issued = host.token.clone();
    // It only serves a warning, so a failure to write it does not stop the join.
    let unfinished = ctx.app.paths.join_unfinished();
    let _ = files::write_whole(&unfinished, b"", 0o600);
    let response = apply(&token, &Application { token: text, host, links }).await;
    let _ = files::remove(&unfinished);
    let verdict = match response {
        Ok(verdict) => verdict,
        Err(error) => {
            let is_unfinished = matches!(error, PeerError::ConnectionLost(_) | PeerError::TimedOut(_));
            let reports = vec![Report::error(messages::join_failed(explain(&token, &error)))];
            Verdict { reports, is_unfinished, backed_out_of: None }
        }
    };
    ctx.report_all(verdict.reports.clone());
    if !ctx.reports.has_errors() {
        return Ok(());
    }
    let kept = match before.restore(ctx, &verdict, issued).await {
        Ok(true) => return Err(Stop),
        Ok(false) => {
            "the members have not confirmed that the join is backed out, so this host erases nothing"
                .to_owned()
        }
        Err(reason) => format!("this host cannot erase what it was given ({reason})"),
    };
    ctx.warning(messages::join_failed(format!(
        "{kept}. It may have the cluster's authkey, its secrets and the members' tokens. If it is not to become a member, \
         renew those: see 'Change keys and passwords' in the manual's Operations"
    )));
    Err(Stop)
}

/// Whether corosync.conf lists this node beside the token's member, as after an interrupted join.
fn has_files_for(ctx: &Ctx, token: &Token) -> bool {
    let nodes = crate::local::corosync::usable(&ctx.app.paths).unwrap_or_default().settings().nodes;
    let is_member =
        |address: &str| token.member.iter().any(|member| address.parse::<IpAddr>() == Ok(member.ip()));
    let (own, others): (Vec<_>, Vec<_>) = nodes.iter().partition(|node| node.name == token.node);
    !own.is_empty() && others.iter().flat_map(|node| &node.addresses).any(|(_, address)| is_member(address))
}

/// What a join replaces on a host, and the removal of a node leaves there.
struct Before {
    hosts: BTreeMap<String, Host>,
    authkey: Option<Vec<u8>>,
    permissions: Option<String>,
}

impl Before {
    fn read(ctx: &Ctx) -> Done<Before> {
        let authkey = files::read_optional(&ctx.app.paths.corosync_authkey()).unwrap_or_default();
        Ok(Before {
            hosts: conf::known_hosts(ctx)?,
            authkey,
            permissions: permissions::text(&ctx.app.paths).ok(),
        })
    }

    /// Erases what a failed join has brought, and returns true. It does not if the members may still count on this host.
    async fn restore(self, ctx: &Ctx, verdict: &Verdict, issued: String) -> Result<bool, String> {
        let app = &ctx.app;
        let has_key = files::read_optional(&app.paths.corosync_authkey()).unwrap_or_default() != self.authkey;
        let is_that_cluster = |name: &String| cluster_files::cluster_name(app).is_none_or(|own| own == *name);
        if verdict.backed_out_of.as_ref().is_some_and(is_that_cluster) && (has_key || has_cluster(ctx)) {
            node::destroy(app).await?;
        }
        if verdict.is_unfinished || has_cluster(ctx) {
            return Ok(false);
        }
        let forget = || {
            app.known_hosts.change(|hosts| *hosts = self.hosts)?;
            if let Some(text) =
                self.permissions.filter(|text| permissions::text(&app.paths).ok().as_ref() != Some(text))
            {
                permissions::overwrite(&app.paths, text.as_bytes())?;
            }
            // A cluster that this host has not joined must keep no access to it.
            app.tokens.remove(&[issued])
        };
        forget().map(|_| true).map_err(|error| format!("{error:#}"))
    }
}

/// Fence devices go by the name, so they would switch off another machine than the one that has it in the cluster.
fn check_name(ctx: &Ctx, node: &str, forced: bool) -> Done {
    let host = ctx.app.paths.host_name();
    let short = |name: &str| name.split('.').next().unwrap_or_default().to_lowercase();
    if short(&host) == short(node) {
        return Ok(());
    }
    let reason = format!("the token is for {node}, but this host is called {host}");
    ctx.report(Report::unless_forced(forced, messages::join_refused(reason)));
    stop_unless(forced)
}

/// Tries the member's addresses in order, until one has the certificate of the token.
async fn apply(token: &Token, application: &Application) -> Result<Verdict, PeerError> {
    let body = serde_json::json!(application).to_string();
    let mut failure = None;
    for destination in addresses::destinations(&token.member) {
        match peers::post_pinned(&destination, &token.pin, PATH, body.clone(), TIMEOUT).await {
            Err(error @ PeerError::WrongCertificate) => failure = Some(error),
            Err(error @ PeerError::Unreachable(_)) => failure = failure.or(Some(error)),
            response => {
                let unexpected = |_| PeerError::Refused("its response is not valid".to_owned());
                return serde_json::from_str(&response?).map_err(unexpected);
            }
        }
    }
    Err(failure.unwrap_or(PeerError::TimedOut(TIMEOUT)))
}

fn explain(token: &Token, error: &PeerError) -> String {
    let member = token.member.iter().map(ToString::to_string).collect::<Vec<_>>().join(" or ");
    match error {
        PeerError::WrongCertificate => format!(
            "the host at {member} does not have the certificate that the token names, so the token was not sent"
        ),
        PeerError::Unreachable(reason) => format!("cannot connect to the member at {member}: {reason}"),
        PeerError::ConnectionLost(_) | PeerError::TimedOut(_) => format!(
            "the member at {member} has stopped answering, so the result is unknown; when it is back, see \
             'rhapsody status' there. Unless that shows {} as online, {HOW_TO_REPEAT}",
            token.node
        ),
        _ => format!("the member at {member} has refused the request: {error}"),
    }
}
