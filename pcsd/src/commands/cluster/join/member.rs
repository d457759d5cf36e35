//! The member's side of a join.

use super::store::{self, Grant};
use super::tokens::stored;
use super::{Application, PATH, Verdict, problems};
use crate::app::App;
use crate::auth::{Login, User};
use crate::commands::access::hosts;
use crate::commands::cluster::lifecycle;
use crate::commands::conf::nodes;
use crate::commands::{conf, runner};
use crate::local::cluster_files;
use crate::peers::known_hosts::Host;
use crate::peers::{self, PeerRequest};
use crate::replication::Kind;
use crate::run::{Ctx, Done, Sink, Stop, audit};
use rhapsody_fencing::coverage::Coverage;
use rhapsody_ops::cluster::nodes::Remove;
use rhapsody_procedures::joining;
use rhapsody_procedures::runner::Process;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::CLUSTER_JOIN;
use rhapsody_requests::cluster::AddNodes;
use rhapsody_requests::wait::Wait;
use serde_json::json;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

/// The user under which wrong tokens are throttled and logged. No account can have this name.
const THROTTLED_AS: &str = "join:token";
const PROBE_TIMEOUT: Duration = Duration::from_secs(30);
/// A host has at most one address for each link, and one for each that the member is known by.
const ADDRESSES_MAX: usize = 16;

/// Why a request gets no verdict.
pub enum Refusal {
    Malformed,
    TooManyAttempts,
}

/// Handles the request of the client at the address `peer`.
pub async fn handle(app: &Arc<App>, peer: &Arc<str>, body: &[u8]) -> Result<Verdict, Refusal> {
    let application = serde_json::from_slice(body).ok().filter(is_well_formed).ok_or(Refusal::Malformed)?;
    let ctx = Ctx::new(app.clone(), User::superuser(), Default::default(), Sink::default());
    let mut grant = None;
    let check = async {
        let found = find(&ctx, &application);
        grant = found.inspect_err(|reason| tracing::error!("{reason}")).ok().flatten();
        grant.is_some()
    };
    if app.logins.attempt(peer, THROTTLED_AS, check).await == Login::TooMany {
        return Err(Refusal::TooManyAttempts);
    }
    let Some(grant) = grant else {
        app.refusals.log(THROTTLED_AS, peer);
        let reports = vec![Report::error(messages::join_token_not_accepted())];
        return Ok(Verdict { reports, ..Verdict::default() });
    };

    let (name, mut creator) = (grant.node.name, User::named(&grant.created_by));
    creator.origin.address = Some(peer.clone());
    let words = format!("{} {name}", crate::run::words(CLUSTER_JOIN.name));
    let record = audit::PendingRecord::begin(app, &creator, words).await;
    let mut verdict = Verdict::default();
    let has_joined = join(&ctx, &name, &application, &mut verdict).await.is_ok();
    ctx.unlock_cluster();
    record.write(has_joined).await;
    let mut reports = problems(ctx.reports.list());
    if has_joined {
        let cluster = cluster_files::cluster_name(&ctx.app).unwrap_or_default();
        reports.push(Report::info(messages::join_succeeded(&name, &cluster)));
    } else if !ctx.reports.has_errors() {
        reports.push(Report::error(messages::internal_error()));
    }
    Ok(Verdict { reports, ..verdict })
}

/// The entry is stored on all nodes, and its token becomes part of a header.
fn is_well_formed(Application { host, links, .. }: &Application) -> bool {
    let is_digest = |text: &str| text.len() == 64 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
    is_digest(&host.token)
        && host.cert_sha256.as_deref().is_some_and(is_digest)
        && (1..=ADDRESSES_MAX).contains(&host.dest_list.len())
        && host.dest_list.iter().all(|destination| destination.addr.parse::<IpAddr>().is_ok())
        && links.len() <= ADDRESSES_MAX
}

fn find(ctx: &Ctx, Application { token, host, .. }: &Application) -> Result<Option<Grant>, String> {
    store::find(&ctx.app.paths, token, host.cert_sha256.as_deref().unwrap_or_default())
}

/// The cluster lock is kept until the host is a member, because a second addition could cost the quorum before that.
async fn join(ctx: &Ctx, name: &str, application: &Application, verdict: &mut Verdict) -> Done {
    // Hosts that join at the same time take turns, which may last longer than a command waits for the lock.
    static TURN: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    probe(ctx, name, &application.host).await?;
    let _turn = TURN.lock().await;
    ctx.lock_cluster(CLUSTER_JOIN.name, &json!({"nodes": [{"name": name}]})).await?;
    let grant = take(ctx, application).await?;

    let previous = conf::known_hosts(ctx)?.remove(name);
    set_known_host(ctx, name, Some(application.host.clone())).await?;
    if admit(ctx, grant, application, verdict).await.is_err() {
        let is_listed = cluster_files::node_names(&ctx.app).iter().any(|node| node == name);
        let record = runner::entry::load(&ctx.app.paths).ok().map(|entry| entry.record);
        verdict.is_unfinished = record.is_none_or(|record| record.is_some_and(|it| it.nodes == [name]));
        if !is_listed && !verdict.is_unfinished {
            verdict.backed_out_of = cluster_files::cluster_name(&ctx.app);
            set_known_host(ctx, name, previous).await?;
        }
        return Err(Stop);
    }
    hand_over_tokens(ctx, name).await;
    let sha256 = store::hash(&application.token);
    stored(ctx, store::edit(&ctx.app.paths, |grants| grants.retain(|grant| grant.sha256 != sha256)))?;
    warn_of_missing_fencing(ctx).await;
    Ok(())
}

/// These tokens are root on the members, so only a member gets them. After a failure, the replication brings them.
async fn hand_over_tokens(ctx: &Ctx, name: &str) {
    let quiet = ctx.reporting_to(Sink::default());
    if runner::introduce(&quiet, &[name.to_owned()], &cluster_files::node_names(&ctx.app)).await.is_err() {
        let reason = format!("{name} gets the other nodes' tokens later: {}", quiet.error_summary());
        ctx.warning(messages::cluster_request_failed(reason));
    }
    crate::replication::unsettle(&ctx.app, Kind::Hosts);
}

/// A host that takes a node's name is sent the change too, and refuses it, because it is in no cluster yet.
async fn set_known_host(ctx: &Ctx, name: &str, host: Option<Host>) -> Done {
    let quiet = ctx.reporting_to(Sink::default());
    let done = hosts::distribute(&quiet, &BTreeMap::from([(name.to_owned(), host)])).await;
    let is_of_others = |report: &Report| report.context.as_ref().is_none_or(|context| context.node != name);
    ctx.report_all(quiet.reports.list().into_iter().filter(is_of_others).collect());
    done
}

/// Checks that the host can be reached, and has the certificate that it claims.
async fn probe(ctx: &Ctx, name: &str, host: &Host) -> Done {
    let request = PeerRequest::get("remote/check_auth", &ctx.user).with_timeout(PROBE_TIMEOUT);
    peers::send(&ctx.app, name, host, &request).await.map(drop).map_err(|error| {
        ctx.report(hosts::unreachable_report(name, PATH, &error));
        let places: Vec<String> =
            host.dest_list.iter().map(|at| format!("{} port {}", at.addr, at.port)).collect();
        let reason = format!("nothing was changed; the members must reach {name} at {}", places.join(" or "));
        ctx.stop(messages::join_failed(reason))
    })
}

/// Reserves the token for this host, if the name is free. The token may have been used or revoked during the wait.
async fn take(ctx: &Ctx, application: &Application) -> Done<Grant> {
    let not_accepted = || ctx.stop(messages::join_token_not_accepted());
    let grant = stored(ctx, find(ctx, application))?.ok_or_else(not_accepted)?;
    let name = &grant.node.name;
    if ctx.nodes()?.contains(name) && !grant.replaces && grant.taken_by.is_none() {
        let reason = format!("the token is for a new node, but the cluster has a node {name} by now");
        return Err(ctx.stop(messages::join_refused(reason)));
    }
    joining::require_vacant(ctx, name).await?;
    let reserve = |grants: &mut Vec<Grant>| {
        let stored = grants.iter_mut().find(|stored| stored.sha256 == grant.sha256)?;
        stored.taken_by.clone_from(&application.host.cert_sha256);
        Some(())
    };
    stored(ctx, store::edit(&ctx.app.paths, reserve))?.ok_or_else(not_accepted)?;
    Ok(grant)
}

/// Gives the host its files, starts it, and waits for it.
async fn admit(ctx: &Ctx, grant: Grant, application: &Application, verdict: &mut Verdict) -> Done {
    let Grant { mut node, replaces, skip_offline, no_watchdog_validation, .. } = grant;
    let names = [node.name.clone()];
    if !replaces && node.addrs.is_none() {
        node.addrs = Some(application.links.iter().map(IpAddr::to_string).collect());
    }
    let force_flags = Vec::from_iter(skip_offline.then_some("SKIP_OFFLINE_NODES")).into();
    let request = AddNodes { nodes: vec![node], force_flags, no_watchdog_validation, ..AddNodes::default() };
    nodes::join(ctx, &request).await?;

    let [name] = &names;
    if replaces {
        // The old machine may have come back meanwhile.
        joining::require_vacant(ctx, name).await?;
    }
    if matches!(find(ctx, application), Ok(None)) {
        // The token was revoked meanwhile.
        ctx.report(Report::error(messages::join_token_not_accepted()));
    } else if lifecycle::enable_and_start(ctx, &names, true, true, Wait::No).await.is_ok() {
        if joining::arrives(ctx, name).await {
            return Ok(());
        }
        ctx.report(Report::error(messages::join_failed(format!(
            "{name} has not become a member within {} s; it must be able to resolve any names in corosync.conf, \
             and no firewall may block the links (5405/udp for the first)",
            joining::ARRIVAL_TIMEOUT.as_secs()
        ))));
    }
    if back_out(ctx, name, replaces).await {
        verdict.backed_out_of = cluster_files::cluster_name(&ctx.app);
    }
    Err(Stop)
}

/// Takes out a host that has not arrived, and returns whether it could. A new node that stays away would count against
/// the quorum.
async fn back_out(ctx: &Ctx, name: &str, replaces: bool) -> bool {
    let (quiet, names) = (ctx.reporting_to(Sink::default()), vec![name.to_owned()]);
    let outcome = if !joining::can_back_out(ctx, name).await {
        Err(format!("{name} stays a node, because it may have run services; see 'rhapsody status'"))
    } else if !replaces && remove(&quiet, &names).await.is_err() {
        Err(format!(
            "{name} could not be taken out again ({}); run 'rhapsody cluster node remove {name} --skip-offline'",
            quiet.error_summary()
        ))
    } else {
        if replaces {
            let erase = PeerRequest::get("remote/cluster_destroy", &ctx.user);
            lifecycle::send_and_report(&quiet, &names, &erase, "CLUSTER_DESTROY_SUCCESS").await;
        }
        Ok(format!("the cluster is as before, and {name} can try the same token again"))
    };
    let (Ok(text) | Err(text)) = &outcome;
    ctx.report(Report::error(messages::join_failed(text)));
    outcome.is_ok()
}

async fn remove(ctx: &Ctx, names: &[String]) -> Done {
    nodes::remove(ctx, Remove { node_list: names.to_vec(), force_flags: vec!["SKIP_OFFLINE_NODES"].into() })
        .await
}

async fn warn_of_missing_fencing(ctx: &Ctx) {
    let Ok(view) = ctx.background().view().await else { return };
    let coverage = Coverage::new(&view.cib, ctx.now());
    let unfenced: Vec<&str> = coverage.targets().filter(|node| !coverage.can_fence(node)).collect();
    if !unfenced.is_empty() {
        ctx.warning(messages::nodes_lack_fence_device(&unfenced));
    }
}
