//! `cluster join`, on the host that joins.

use super::token::Token;
use super::{Application, PATH, Verdict, addresses, has_cluster, own_entry, require_no_cluster};
use crate::commands::{Ctx, Done, stop_unless};
use crate::peers::{self, PeerError};
use rhapsody_api::{Report, messages};
use rhapsody_rest::join::JoinCluster;
use std::net::IpAddr;
use std::time::Duration;

/// The member responds when the host has joined, or has been taken out again.
const TIMEOUT: Duration = Duration::from_secs(30 * 60);

pub async fn run(ctx: &Ctx, request: JoinCluster) -> Done {
    let text = request.token.trim();
    let token = Token::parse(text).ok_or_else(|| {
        ctx.stop(messages::join_token_invalid(
            "this is not a whole join token; copy the line that 'rhapsody cluster join-token create' prints",
        ))
    })?;
    require_no_cluster(ctx)?;
    check_name(ctx, &token.node, request.force_flags.force())?;
    let source = |link: &IpAddr| {
        let no_route = || format!("this host has no route to {link}, where the cluster has a link");
        addresses::source_for(*link).ok_or_else(|| ctx.stop(messages::join_refused(no_route())))
    };
    let links = token.links.iter().map(source).collect::<Done<_>>()?;
    let sources = token.member.iter().filter_map(|member| addresses::source_for(member.ip()));
    let host = own_entry(ctx, addresses::destinations(&addresses::of_pcsd(&ctx.app, sources)))?;

    let issued = [host.token.clone()];
    let response = apply(&token, &Application { token: text.to_owned(), host, links }).await;
    let may_go_on = matches!(response, Err(PeerError::ConnectionLost(_) | PeerError::TimedOut(_)));
    if !may_go_on && !has_cluster(ctx) {
        // A cluster that this host has not joined must keep no access to it.
        let removed = ctx.app.tokens.remove(&issued);
        removed.map_err(|error| ctx.stop(messages::unable_to_save_tokens(format!("{error:#}"))))?;
    }
    let verdict = response.map_err(|error| ctx.stop(messages::join_failed(explain(&token, &error))))?;
    ctx.report_all(verdict.reports);
    stop_unless(!ctx.reports.has_errors())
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
            "the member at {member} has stopped answering, so the result is unknown; 'rhapsody status' on a \
             member shows whether the join has ended, or how to finish it"
        ),
        _ => format!("the member at {member} has refused the request: {error}"),
    }
}
