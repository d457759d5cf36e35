//! `cluster cib`, and access to the live CIB for other commands. (`cib-push` is an ordinary operation.)

use crate::auth::acl_filter;
use crate::run::{Ctx, Done, Stop};
use rhapsody_cib::{Cib, secrets};
use rhapsody_engine::Snapshot;
use rhapsody_ops::cluster::cib_push::SCOPES;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::names::{KINDS_MAX, Names, NamesOf};
use rhapsody_requests::state::CibOf;
use rhapsody_xml::{Document, Element};

/// The unfiltered live CIB as text.
pub async fn snapshot(ctx: &Ctx) -> Done<Snapshot> {
    ctx.app.engine().snapshot().await.map_err(|error| ctx.refused(&error))
}

/// The live CIB, as far as this user may see it.
pub async fn current(ctx: &Ctx) -> Done<Cib> {
    // A limited token operates resources, and the scheduler predicts that wrongly without their secrets.
    if ctx.reports.hides_secrets() {
        return whole(ctx).await;
    }
    filter_for_user(ctx, whole(ctx).await?)
}

/// Like [`current`], for a copy that the user may edit and push back. Reports if elements or secrets are hidden.
pub async fn copy(ctx: &Ctx) -> Done<Cib> {
    let whole = whole(ctx).await?;
    let element_count = acl_filter::count_elements(&whole);
    let visible = filter_for_user(ctx, whole)?;
    if acl_filter::count_elements(&visible) < element_count {
        ctx.report(Report::debug(messages::cib_seen_in_part(&ctx.user.name)));
    }
    if secrets::are_hidden(&visible) {
        ctx.report(Report::debug(messages::secrets_are_hidden(secrets::HIDDEN)));
    }
    Ok(visible)
}

/// The unfiltered live CIB. It is for decisions, and not for output to the user.
pub async fn whole(ctx: &Ctx) -> Done<Cib> {
    let snapshot = snapshot(ctx).await?;
    Cib::parse(&snapshot.cib).map_err(|error| ctx.stop(messages::cib_load_error(error)))
}

/// Filters a CIB to the part that this user may see.
fn filter_for_user(ctx: &Ctx, cib: Cib) -> Done<Cib> {
    acl_filter::for_user(&ctx.app, &ctx.user, cib).ok_or_else(|| nothing_visible(ctx))
}

/// Reports that the ACLs hide the whole CIB from this user.
pub fn nothing_visible(ctx: &Ctx) -> Stop {
    ctx.stop(messages::not_authorized_to_see(&ctx.user.name))
}

/// `cluster cib`: the CIB or one section of it, as XML.
pub async fn get(ctx: &Ctx, params: CibOf) -> Done<String> {
    let Some(scope) = params.scope else {
        if ctx.user.is_superuser() {
            return Ok(snapshot(ctx).await?.cib.to_string());
        }
        return Ok(copy(ctx).await?.to_xml());
    };
    if !SCOPES.contains(&scope.as_str()) {
        return Err(ctx.stop(messages::cib_load_error_scope_missing(&scope, SCOPES)));
    }
    let cib = copy(ctx).await?;
    match section(&cib, &scope) {
        Some(element) => Ok(cib.write(element)),
        None => Err(ctx.stop(messages::cib_cannot_find_mandatory_section(&scope))),
    }
}

/// The names for completion.
pub async fn names(ctx: &Ctx, params: NamesOf) -> Done<Names> {
    if params.kinds.len() > KINDS_MAX {
        return Err(ctx.stop(messages::request_refused(format!("ask for at most {KINDS_MAX} kinds"))));
    }
    Ok(Names::of(&filter_for_user(ctx, whole(ctx).await?)?, &params))
}

/// `configuration`, or a section of it.
fn section(document: &Document, scope: &str) -> Option<Element> {
    let configuration = document.child(document.root(), "configuration")?;
    match scope {
        "configuration" => Some(configuration),
        scope => document.child(configuration, scope),
    }
}
