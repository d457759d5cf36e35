//! `cluster join-token create`, `list` and `revoke`.

use super::addresses;
use super::store::{self, Grant};
use crate::auth::tokens::random_hex;
use crate::commands::{conf, runner};
use crate::local::cluster_files;
use crate::run::{Ctx, Done};
use rhapsody_conf::{Conf, Section};
use rhapsody_host::unix_seconds;
use rhapsody_procedures::joining;
use rhapsody_reports::messages;
use rhapsody_requests::Nothing;
use rhapsody_requests::cluster::NewNode;
use rhapsody_requests::join::token::Token;
use rhapsody_requests::join::{CreateJoinToken, CreatedJoinToken, JoinToken, RevokeJoinToken};
use std::net::IpAddr;

const LIFETIME_S: u64 = 3600;
/// 128 bits, in hexadecimal.
const SECRET_DIGITS: usize = 32;
const TOKENS_MAX: usize = 128;
const NAME_BYTES_MAX: usize = 255;

pub(super) fn stored<T>(ctx: &Ctx, result: Result<T, String>) -> Done<T> {
    result.map_err(|reason| ctx.stop(messages::unable_to_save_tokens(reason)))
}

/// Refuses what the join would refuse now, so that the administrator learns it on the node where it can be put right.
pub async fn create(ctx: &Ctx, request: CreateJoinToken) -> Done<CreatedJoinToken> {
    let CreateJoinToken {
        node: name, addrs, watchdog, devices, skip_offline, no_watchdog_validation, ..
    } = request;
    let (members, node) = (ctx.nodes()?, NewNode { name: name.clone(), addrs, watchdog, devices });
    let is_plain =
        name.len() <= NAME_BYTES_MAX && !name.contains(|c: char| c.is_whitespace() || c.is_control());
    if name.is_empty() || !is_plain || !Section::can_hold(&name) {
        return Err(ctx.stop(messages::invalid_option_value("node", &name, "a host name")));
    }
    let replaces = members.contains(&name);
    if replaces && node.addrs.is_some() {
        return Err(ctx.stop(messages::join_refused(format!(
            "{name} keeps its addresses when it is taken back; change them first with 'rhapsody cluster link update'"
        ))));
    }
    joining::require_vacant(ctx, &name).await?;
    let others: Vec<String> = members.into_iter().filter(|member| *member != name).collect();
    runner::nodes::query(ctx, &others, skip_offline).await?;

    let secret = random_hex().map_err(|error| ctx.stop(messages::unable_to_make_key("join token", error)))?;
    let mut token = describe_member(ctx, &conf::read(ctx)?, &name, !replaces && node.addrs.is_none()).await?;
    token.secret = secret[..SECRET_DIGITS].to_owned();
    let text = token.text();
    let text = text.ok_or_else(|| ctx.stop(messages::internal_error()))?;
    let grant = Grant {
        sha256: store::hash(&text),
        node,
        replaces,
        skip_offline,
        no_watchdog_validation,
        created_by: ctx.user.name.clone(),
        expires_at: unix_seconds() + LIFETIME_S,
        taken_by: None,
    };
    let mut created = CreatedJoinToken::default();
    (created.secret, created.token) = (text, shown(&grant));
    let add = |grants: &mut Vec<Grant>| {
        grants.retain(|other| other.node.name != name);
        (grants.len() < TOKENS_MAX).then(|| grants.push(grant))
    };
    let too_many =
        || ctx.stop(messages::request_refused(format!("there are {TOKENS_MAX} join tokens already")));
    stored(ctx, store::edit(&ctx.app.paths, add))?.ok_or_else(too_many)?;
    Ok(created)
}

/// A token without its secret. With `needs_links`, the newcomer derives its addresses from those of this node.
async fn describe_member(ctx: &Ctx, conf: &Conf, node: &str, needs_links: bool) -> Done<Token> {
    let here = cluster_files::own_name(&ctx.app);
    let own =
        conf.settings().nodes.into_iter().filter(|node| node.name == here).flat_map(|node| node.addresses);
    let mut links: Vec<Option<IpAddr>> = Vec::new();
    for (_, address) in own.collect::<Vec<_>>() {
        links.push(addresses::resolve(&address).await);
    }
    let mut known = Vec::new();
    for destination in
        conf::known_hosts(ctx)?.get(&here).map(|host| host.destinations(&here)).unwrap_or_default()
    {
        known.extend(addresses::resolve(&destination.addr).await);
    }
    let member = addresses::of_pcsd(&ctx.app, known.into_iter().chain(links.iter().flatten().copied()));
    if member.is_empty() || (needs_links && links.contains(&None)) {
        let reason =
            format!("{here} cannot resolve its own name in corosync.conf to an address for other hosts");
        return Err(ctx.stop(messages::join_refused(reason)));
    }
    let links = links.into_iter().flatten().filter(|_| needs_links).collect();
    let mut token = Token::default();
    (token.node, token.member, token.links) = (node.to_owned(), member, links);
    token.pin = ctx.app.tls.fingerprint();
    Ok(token)
}

fn shown(grant: &Grant) -> JoinToken {
    let mut token = JoinToken::default();
    (token.node, token.created_by) = (grant.node.name.clone(), grant.created_by.clone());
    (token.replaces, token.expires_at) = (grant.replaces, grant.expires_at);
    token
}

pub async fn list(ctx: &Ctx, _: Nothing) -> Done<Vec<JoinToken>> {
    Ok(stored(ctx, store::load(&ctx.app.paths))?.iter().map(shown).collect())
}

pub async fn revoke(ctx: &Ctx, request: RevokeJoinToken) -> Done {
    let remove =
        |grants: &mut Vec<Grant>| grants.extract_if(.., |grant| grant.node.name == request.node).count();
    match stored(ctx, store::edit(&ctx.app.paths, remove))? {
        0 => Err(ctx.stop(messages::join_token_not_found(&request.node))),
        _ => Ok(()),
    }
}
