//! `token create`, `list` and `revoke`, and the exchange of tokens between nodes.

use crate::auth::api_tokens::{describe, is_valid};
use crate::auth::limit::{Limit, RESOURCES_MAX};
use crate::auth::token_sync::WholeRecords;
use crate::auth::{SECONDS_PER_DAY, token_sync};
use crate::commands::cib;
use crate::peers::PeerError;
use crate::replication::{self, Kind};
use crate::run::{Ctx, Done};
use rhapsody_cib::time::input;
use rhapsody_host::unix_seconds;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::tokens::{ApiToken, IssuedToken, NewToken, Revoke, Scope, Token, TokenRecord};
use rhapsody_requests::{Nothing, TOKEN_SYNC};
use std::time::Duration;

const EXCHANGE_TIMEOUT: Duration = Duration::from_secs(5);
const NAME_BYTES_MAX: usize = 64;
const LIFETIME_DEFAULT: &str = "90d";
/// Ten years, including leap days.
const LIFETIME_DAYS_MAX: u64 = 3653;
/// The most tokens that are valid at a time.
const VALID_MAX: usize = 2000;
/// What a record takes in a request beside its key and its two names, with room to spare.
const RECORD_BYTES: usize = 256;

fn records(ctx: &Ctx) -> Done<Vec<TokenRecord>> {
    or_storage_error(ctx, ctx.app.api_tokens.records())
}

/// Fetches the tokens from the other nodes if this node's file is damaged.
async fn repair(ctx: &Ctx) -> Done {
    if ctx.app.api_tokens.damage().is_some() {
        exchange(ctx).await?;
    }
    Ok(())
}

fn or_storage_error<T>(ctx: &Ctx, result: anyhow::Result<T>) -> Done<T> {
    result.map_err(|error| ctx.stop(messages::unable_to_save_tokens(error)))
}

/// The tokens that are not revoked, sorted by name.
pub async fn list(ctx: &Ctx, _: Nothing) -> Done<Vec<ApiToken>> {
    repair(ctx).await?;
    or_storage_error(ctx, ctx.app.api_tokens.damage().map_or(Ok(()), |damage| Err(damage.into())))?;
    let mut tokens: Vec<ApiToken> =
        records(ctx)?.iter().filter(|record| !record.revoked).map(describe).collect();
    tokens.sort_by_key(|listed| (listed.token.name.clone(), listed.token.created_at));
    Ok(tokens)
}

/// Creates a token and sends it to all nodes. The response is the only place where its secret appears.
pub async fn create(ctx: &Ctx, request: NewToken) -> Done<IssuedToken> {
    let NewToken { name, scope, expires, resources, .. } = request;
    if !is_valid_name(&name) {
        let allowed = "up to 64 letters, digits, '.', '_' and '-', beginning with a letter or digit";
        return Err(ctx.stop(messages::invalid_option_value("name", &name, allowed)));
    }
    let (expires, created_at) = (expires.as_deref().unwrap_or(LIFETIME_DEFAULT), unix_seconds());
    let Some(expires_at) = expiry(expires, created_at) else {
        let allowed = "a duration with a unit (12h, 30d) or a future time (2030-01-31), of up to ten years";
        return Err(ctx.stop(messages::invalid_option_value("expires", expires, allowed)));
    };
    let (scope, resources) = match resources {
        Some(resources) => (Scope::Write, validate_limit(ctx, scope, resources).await?),
        None => (scope.unwrap_or_default(), Vec::new()),
    };
    repair(ctx).await?;
    let existing = records(ctx)?;
    if existing.iter().any(|record| is_valid(record) && record.token.name == name) {
        return Err(ctx.stop(messages::id_already_exists_for_token(&name)));
    }
    if let Some(reason) = lack_of_room(&existing, ctx.app.settings.limits.body_bytes) {
        return Err(ctx.stop(messages::request_refused(reason)));
    }
    let token = Token { name, scope, created_by: ctx.user.name.clone(), created_at, expires_at };
    let secret = or_storage_error(ctx, ctx.app.api_tokens.create(token.clone(), &resources))?;
    distribute(ctx).await?;
    Ok(IssuedToken::new(secret, ApiToken::new(token, resources)))
}

/// Says why there can be no further token. A revocation is never dropped to make room, and all records must fit into
/// one request, or the next revocation would not reach the other nodes.
fn lack_of_room(records: &[TokenRecord], body_bytes: usize) -> Option<String> {
    if records.iter().filter(|record| is_valid(record)).count() >= VALID_MAX {
        return Some(format!("there are {VALID_MAX} valid tokens already; revoke one"));
    }
    let size = |TokenRecord { sha256, token, .. }: &TokenRecord| {
        RECORD_BYTES + sha256.len() + token.name.len() + token.created_by.len()
    };
    (records.iter().map(size).sum::<usize>() >= body_bytes).then(|| {
        let advice = "give tokens a shorter lifetime, or raise limits.body_bytes in pcsd.toml on all nodes";
        format!(
            "the nodes cannot exchange more than these {} tokens and revocations; {advice}",
            records.len()
        )
    })
}

/// Returns the resources of a limited token, sorted.
async fn validate_limit(ctx: &Ctx, scope: Option<Scope>, mut resources: Vec<String>) -> Done<Vec<String>> {
    let refuse = |reason: String| Err(ctx.stop(messages::command_invalid_payload(reason)));
    if let Some(scope) = scope.filter(|scope| *scope != Scope::Write) {
        return refuse(format!("a token for some resources cannot have the scope '{}'", scope.as_str()));
    }
    resources.sort();
    resources.dedup();
    // An empty list must not yield a token without a limit.
    if !(1..=RESOURCES_MAX).contains(&resources.len()) {
        return refuse(format!("'resources' must name 1 to {RESOURCES_MAX} resources"));
    }
    let cib = cib::current(ctx).await?;
    for id in &resources {
        if rhapsody_cib::ids::invalid_character(id).is_some() {
            return refuse(format!("'{}' is not the id of a resource", id.escape_debug()));
        }
        if let Some(obstacle) = Limit::obstacle(&cib, id) {
            return refuse(obstacle);
        }
    }
    Ok(resources)
}

fn is_valid_name(name: &str) -> bool {
    name.len() <= NAME_BYTES_MAX
        && name.starts_with(char::is_alphanumeric)
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c))
}

/// Parses the end of a token that is created `now`.
fn expiry(text: &str, now: u64) -> Option<u64> {
    let end = u64::try_from(input::end_of_lifetime(text, now as i64).ok()?).ok()?;
    (now + 1..=now + LIFETIME_DAYS_MAX * SECONDS_PER_DAY).contains(&end).then_some(end)
}

/// Revokes a token on all nodes. Fails if a node that may be serving requests has not confirmed the revocation.
pub async fn revoke(ctx: &Ctx, request: Revoke) -> Done {
    repair(ctx).await?;
    let is_revoked_now = or_storage_error(ctx, ctx.app.api_tokens.revoke(&request.name))?;
    // Repeating the command retries the nodes that missed it.
    if !is_revoked_now && !token_sync::unconfirmed(&ctx.app).contains_key(&request.name) {
        return Err(ctx.stop(messages::token_not_found(&[request.name])));
    }
    let mut failed = exchange(ctx).await?;
    let unconfirmed = token_sync::unconfirmed(&ctx.app).remove(&request.name).unwrap_or_default();
    failed.retain(|(node, _)| unconfirmed.contains(node));
    if failed.is_empty() {
        return Ok(());
    }
    let offline = offline_nodes(ctx).await;
    // A silent node that is also offline is taken to be down. It fetches the revocation before it accepts a token.
    let serving = failed.iter().filter(|(node, error)| !(error.is_silence() && offline.contains(node)));
    let serving: Vec<&str> = serving.map(|(node, _)| node.as_str()).collect();
    warn_not_sent(ctx, &failed);
    if !serving.is_empty() {
        return Err(ctx.stop(messages::token_revocation_failed(&request.name, &serving)));
    }
    Ok(())
}

/// The nodes that are outside the partition with quorum. Without quorum none is known: the others may be serving.
async fn offline_nodes(ctx: &Ctx) -> Vec<String> {
    match tokio::join!(ctx.app.engine().quorum(), ctx.app.engine().members()) {
        (Ok(quorum), Ok(view)) if quorum.quorate => {
            view.members.into_iter().filter(|member| !member.online).map(|member| member.name).collect()
        }
        _ => Vec::new(),
    }
}

/// Merges another node's list, and returns the result.
pub async fn sync(ctx: &Ctx, theirs: WholeRecords) -> Done<WholeRecords> {
    // Fail on a host that has left the cluster: it must not get the tokens back.
    ctx.nodes()?;
    or_storage_error(ctx, replication::receive(&ctx.app, Kind::Tokens, &theirs.intact()))?;
    Ok(WholeRecords::new(&or_storage_error(ctx, ctx.app.api_tokens.offer())?))
}

/// Sends the tokens to all nodes, and warns of each that does not receive them.
pub async fn distribute(ctx: &Ctx) -> Done {
    if !records(ctx)?.is_empty() {
        warn_not_sent(ctx, &exchange(ctx).await?);
    }
    Ok(())
}

async fn exchange(ctx: &Ctx) -> Done<Vec<(String, PeerError)>> {
    or_storage_error(ctx, token_sync::exchange(&ctx.app, ctx.timeout_at_least(EXCHANGE_TIMEOUT)).await)
}

fn warn_not_sent(ctx: &Ctx, failed: &[(String, PeerError)]) {
    for (node, error) in failed {
        ctx.report(Report::warning(messages::tokens_not_sent(error.message(TOKEN_SYNC.name))).on_node(node));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lifetimes_have_a_unit_and_a_bound() {
        let lifetime_seconds = |text| expiry(text, 0);
        assert_eq!(["P1D", "1970-01-02T00:00Z"].map(lifetime_seconds), [Some(86_400); 2]);
        assert_eq!(["1s", "2min", "3h", "4d"].map(lifetime_seconds), [1, 120, 10_800, 345_600].map(Some));
        for bad in ["", "30", "d", "0s", "-1d", "1.5h", "1é", "4000d", "18446744073709551615d"] {
            assert_eq!(lifetime_seconds(bad), None, "{bad}");
        }
    }

    #[test]
    fn revoked_and_expired_tokens_count_only_against_the_size_of_a_request() {
        let is_full = |count, revoked, expires_at| {
            let (name, created_by) = ("job".to_owned(), "root".to_owned());
            let token = Token { name, scope: Scope::Read, created_by, created_at: 0, expires_at };
            lack_of_room(&vec![TokenRecord { sha256: "0".repeat(64), revoked, token }; count], 8 << 20)
                .is_some()
        };
        assert!(is_full(VALID_MAX, false, u64::MAX) && !is_full(VALID_MAX - 1, false, u64::MAX));
        assert!(!is_full(20_000, true, u64::MAX) && !is_full(20_000, false, 1));
        assert!(is_full(30_000, true, u64::MAX));
    }
}
