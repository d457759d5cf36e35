//! `token create`, `list` and `revoke`, and the exchange of tokens between nodes.

use super::{Ctx, Done};
use crate::app::App;
use crate::auth::{User, api_tokens::is_valid};
use crate::cluster_files;
use crate::peers::{self, PeerError};
use rhapsody_api::{Report, messages};
use rhapsody_host::unix_seconds;
use rhapsody_rest::tokens::{Create, Created, Records, Revoke, Token, TokenRecord};
use rhapsody_rest::{Nothing, TOKEN_SYNC};
use std::sync::Arc;
use std::time::Duration;

const SYNC_INTERVAL: Duration = Duration::from_secs(10);
const DAY_SECONDS: u64 = 86_400;
/// Revoked ones count too, since every exchange carries them.
const RECORDS_MAX: usize = 2000;

fn records(ctx: &Ctx) -> Done<Vec<TokenRecord>> {
    stored(ctx, ctx.app.api_tokens.records())
}

fn stored<T>(ctx: &Ctx, result: anyhow::Result<T>) -> Done<T> {
    result.map_err(|error| ctx.stop(messages::unable_to_save_tokens(error)))
}

pub async fn list(ctx: &Ctx, _: Nothing) -> Done<Vec<Token>> {
    let mut tokens: Vec<Token> =
        records(ctx)?.into_iter().filter(|record| !record.revoked).map(|record| record.token).collect();
    tokens.sort_by(|a, b| (&a.name, a.created_at).cmp(&(&b.name, b.created_at)));
    Ok(tokens)
}

pub async fn create(ctx: &Ctx, request: Create) -> Done<Created> {
    let Create { name, scope, expires } = request;
    let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c));
    if name.len() > 64 || !name.starts_with(char::is_alphanumeric) || !is_plain {
        let allowed = "up to 64 letters, digits, '.', '_' and '-', beginning with a letter or digit";
        return Err(ctx.stop(messages::invalid_option_value("name", &name, allowed)));
    }
    let expires = expires.as_deref().unwrap_or("90d");
    let Some(seconds) = lifetime_seconds(expires) else {
        let allowed = "a lifetime of up to ten years, such as 15min, 12h or 30d";
        return Err(ctx.stop(messages::invalid_option_value("expires", expires, allowed)));
    };
    let known = records(ctx)?;
    if known.iter().any(|record| is_valid(record) && record.token.name == name) {
        return Err(ctx.stop(messages::id_already_exists_for_token(&name)));
    }
    if known.len() >= RECORDS_MAX {
        let reason =
            format!("there are {RECORDS_MAX} tokens already; each counts until a week after its expiry");
        return Err(ctx.stop(messages::request_refused(reason)));
    }
    let (created_by, created_at) = (ctx.user.name.clone(), unix_seconds());
    let token = Token { name, scope, created_by, created_at, expires_at: created_at + seconds };
    let secret = stored(ctx, ctx.app.api_tokens.create(token.clone()))?;
    distribute(ctx).await?;
    Ok(Created { secret, token })
}

fn lifetime_seconds(text: &str) -> Option<u64> {
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit())?);
    let (_, factor) = [("s", 1), ("min", 60), ("h", 3600), ("d", DAY_SECONDS)]
        .into_iter()
        .find(|(name, _)| *name == unit)?;
    number
        .parse::<u64>()
        .ok()?
        .checked_mul(factor)
        .filter(|seconds| (1..=3653 * DAY_SECONDS).contains(seconds))
}

pub async fn revoke(ctx: &Ctx, request: Revoke) -> Done {
    let named =
        records(ctx)?.into_iter().filter(|record| !record.revoked && record.token.name == request.name);
    let revoked: Vec<TokenRecord> = named.map(|record| TokenRecord { revoked: true, ..record }).collect();
    if revoked.is_empty() {
        return Err(ctx.stop(messages::token_not_found(&[request.name])));
    }
    stored(ctx, ctx.app.api_tokens.merge(revoked))?;
    distribute(ctx).await
}

/// Merges another node's list, and returns the result.
pub async fn sync(ctx: &Ctx, theirs: Records) -> Done<Records> {
    if !ctx.user.is_superuser() {
        return Err(ctx.stop(messages::not_authorized(&ctx.user.name, TOKEN_SYNC.name)));
    }
    // A host that has left the cluster must not get them back.
    ctx.nodes()?;
    stored(ctx, ctx.app.api_tokens.merge(theirs.records))?;
    Ok(Records { records: records(ctx)? })
}

async fn distribute(ctx: &Ctx) -> Done {
    for (node, error) in stored(ctx, exchange(&ctx.app).await)? {
        ctx.report(Report::warning(messages::tokens_not_sent(error.message(TOKEN_SYNC.name))).on_node(node));
    }
    Ok(())
}

/// Exchanges lists with all other nodes, and returns those that were not reached.
async fn exchange(app: &Arc<App>) -> anyhow::Result<Vec<(String, PeerError)>> {
    let own = Records { records: app.api_tokens.records()? };
    let (nodes, user) = (cluster_files::other_names(app), User::superuser());
    let mut missed = Vec::new();
    for (node, answer) in peers::call_all(app, &nodes, TOKEN_SYNC, &own, &user, peers::STATUS_TIME).await {
        match answer {
            // This host may have left the cluster while it waited.
            Ok(_) if !app.paths.corosync_conf().exists() => {}
            Ok(theirs) => app.api_tokens.merge(theirs.records)?,
            Err(error) => missed.push((node, error)),
        }
    }
    Ok(missed)
}

/// Brings changes to nodes that were off, cut off or added later. A cluster without tokens has no such traffic.
pub async fn keep_synchronized(app: Arc<App>) {
    loop {
        let is_first = !*app.api_tokens.synchronized.borrow();
        if (is_first || app.api_tokens.records().is_ok_and(|records| !records.is_empty()))
            && let Err(error) = exchange(&app).await
        {
            tracing::error!("cannot synchronize the API tokens: {error:#}");
        }
        app.api_tokens.synchronized.send_replace(true);
        tokio::time::sleep(SYNC_INTERVAL).await;
    }
}

#[test]
fn lifetimes_have_a_unit_and_a_bound() {
    assert_eq!(["1s", "2min", "3h", "4d"].map(lifetime_seconds), [1, 120, 10_800, 345_600].map(Some));
    for bad in ["", "30", "d", "0s", "-1d", "1.5h", "1é", "4000d", "18446744073709551615d"] {
        assert_eq!(lifetime_seconds(bad), None, "{bad}");
    }
}
