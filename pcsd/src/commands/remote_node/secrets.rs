//! What commands do so that no operation on a remote or guest node misses its secret.

use super::delivery::{self, ByNode};
use super::host::{self, Request};
use crate::auth::acl_filter;
use crate::commands::calls::Json;
use crate::commands::cib;
use crate::commands::resource::simulate;
use crate::local::cluster_files;
use crate::replication::secrets::EXCHANGE_TIMEOUT;
use crate::run::{Ctx, Done, stop_unless};
use rhapsody_cib::{Cib, patch};
use rhapsody_readiness::remote::secrets::new_needs;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::secrets::SecretName;

/// What it means for a command if an online node does not get a secret.
#[derive(Clone, Copy, PartialEq)]
pub enum Lack {
    Warns,
    Forceable,
    /// For `cibsecret`, which has no `--force`.
    Fails,
}

/// Sends the secrets that nodes need only after this change.
pub async fn before_change(ctx: &Ctx, old: &Cib, new: &Cib, force: bool) -> Done {
    if !super::are_supported(&ctx.app)
        || !ctx.app.secrets.are_used() && !cluster_files::is_remote_node(&ctx.app)
    {
        return Ok(());
    }
    let (mut before, mut after) = (old.clone(), new.clone());
    if !ctx.user.is_superuser() {
        // The ACLs may hide the nodes or the secrets from the user.
        before = cib::whole(ctx).await?;
        after = before.clone();
        let is_applied = patch::diff(old, new).is_some_and(|text| {
            patch::Patch::parse(&text).and_then(|it| it.apply_unchecked(&mut after)).is_ok()
        });
        // The engine refuses such a change.
        if !is_applied || acl_filter::check_change(&ctx.user, &before, old, new).is_err() {
            return Ok(());
        }
    }
    let nodes =
        simulate(ctx, move || Ok(new_needs(&before, &after, rhapsody_host::unix_seconds() as i64))).await?;
    let (returning, nodes): (ByNode, ByNode) = nodes.into_iter().partition(|(_, needs)| needs.is_returning);
    // Such a node usually has its secrets, and the repair of an outage must not depend on its pcsd.
    if !returning.is_empty() && !cluster_files::is_remote_node(&ctx.app) {
        let warnings = send(ctx, &returning, Lack::Warns).await?;
        ctx.report_all(warnings);
    }
    if !nodes.is_empty() && cluster_files::is_remote_node(&ctx.app) {
        let reason =
            "a remote node needs a secret for this change, and only a cluster node can send it; run it there";
        ctx.report(Report::unless_forced(force, messages::secret_error(reason)));
        return stop_unless(force);
    }
    let warnings = send(ctx, &nodes, if force { Lack::Warns } else { Lack::Forceable }).await?;
    ctx.report_all(warnings);
    Ok(())
}

/// The same for a low-level tool, which then gives this CIB to the engine itself.
pub async fn prepare_for_tool(ctx: &Ctx, request: Json<String>) -> Done {
    let new = Cib::parse(&request.json).map_err(|error| ctx.stop(messages::request_refused(error)))?;
    before_change(ctx, &cib::current(ctx).await?, &new, true).await
}

/// Refuses the planned return of an online node that cannot be sent its secrets.
pub async fn before_return(ctx: &Ctx, node: &str) -> Done {
    if !ctx.app.secrets.are_used() || cluster_files::is_remote_node(&ctx.app) {
        return Ok(());
    }
    let mut nodes = present_needs(ctx).await?;
    nodes.retain(|name, needs| name == node && needs.is_online && !needs.secrets.is_empty());
    if nodes.is_empty() { Ok(()) } else { send(ctx, &nodes, Lack::Forceable).await.map(drop) }
}

/// The needs of the nodes in the live CIB. A stopped cluster has none, and the duty sends its secrets at its start.
pub async fn present_needs(ctx: &Ctx) -> Done<ByNode> {
    if !super::are_supported(&ctx.app) || !ctx.app.engine().is_running() {
        return Ok(ByNode::new());
    }
    needs_in(ctx, cib::whole(ctx).await?).await
}

pub async fn needs_in(ctx: &Ctx, cib: Cib) -> Done<ByNode> {
    delivery::needs_in(cib).await.map_err(|error| ctx.stop(messages::secret_error(&error)))
}

/// Narrows the needs to one secret.
pub fn only(mut nodes: ByNode, name: &SecretName) -> ByNode {
    nodes.retain(|_, needs| {
        needs
            .secrets
            .retain(|(resource, parameter)| *resource == name.resource && *parameter == name.parameter);
        !needs.secrets.is_empty()
    });
    nodes
}

/// Sends the nodes their secrets. Returns the warnings about those that have not got them.
pub async fn send(ctx: &Ctx, nodes: &ByNode, lack: Lack) -> Done<Vec<Report>> {
    let answers = delivery::send(&ctx.app, nodes, true, ctx.request_timeout(EXCHANGE_TIMEOUT)).await;
    let answers = answers.map_err(|error| ctx.stop(messages::secret_error(&error)))?;
    let own = ctx.app.secrets.store().names();
    let mut warnings = Vec::new();
    for ((node, needs), answer) in nodes.iter().zip(answers) {
        let lacks = |name: &SecretName| match &answer {
            // `cibsecret` is about to store the secret, or has sent it.
            Ok(answer) => lack != Lack::Fails && own.contains(name) && !answer.present.contains(name),
            Err(_) => true,
        };
        let Some(SecretName { resource, parameter }) = delivery::names(needs).find(lacks) else { continue };
        let reason = match &answer {
            Err(error) if error.is_silence() && !needs.is_online => {
                warnings.push(Report::warning(messages::secrets_not_sent()).on_node(node));
                continue;
            }
            Err(error) => error.to_string(),
            Ok(_) => "this node's file is damaged, or is not from pcsd; run 'cibsecret sync'".to_owned(),
        };
        let text =
            format!("{node} needs the secret '{parameter}' of '{resource}', and cannot be sent it: {reason}");
        match lack {
            Lack::Warns => warnings.push(Report::warning(messages::secret_error(&text))),
            Lack::Forceable => {
                return Err(ctx.fail(Report::error(messages::secret_error(&text)).forceable("FORCE")));
            }
            Lack::Fails => {
                let text = format!("{text}; 'cibsecret -C set' stores it on the other nodes only");
                return Err(ctx.stop(messages::secret_error(&text)));
            }
        }
    }
    Ok(warnings)
}

/// Removes a deleted secret from the nodes at once. The duty does it for those that cannot be asked now.
pub async fn withdraw_deleted(ctx: &Ctx) -> Done {
    let nodes = present_needs(ctx).await?;
    if let Err(error) = delivery::withdraw(&ctx.app, &nodes).await {
        ctx.warning(messages::secret_error(&format!("remote nodes keep the secret for now: {error}")));
    }
    Ok(())
}

/// Removes all secrets from hosts that are no longer nodes.
pub async fn withdraw_all(ctx: &Ctx, hosts: &[String]) {
    let deleted = ctx.app.secrets.store().distributed().unwrap_or_default();
    for node in hosts.iter().filter(|_| !deleted.is_empty()) {
        let request = Request { deleted: deleted.clone(), ..Request::default() };
        if let Err(error) = host::ask(&ctx.app, node, request, ctx.request_timeout(EXCHANGE_TIMEOUT)).await {
            let directory = ctx.app.paths.local_secrets();
            ctx.warning(messages::secret_error(&format!(
                "{node} may keep secrets in {}: {error}",
                directory.display()
            )));
        }
    }
}
