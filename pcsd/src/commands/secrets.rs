//! The commands behind `cibsecret`. The CIB refers to a secret only while every online node has its files.

use super::remote_node::secrets::{self as remote, Lack};
use super::{cib, cluster, resource};
use crate::replication::secrets::store::Store;
use crate::replication::secrets::{self, store};
use crate::run::{Ctx, Done, Stop, commit};
use rhapsody_agents_run::local_secrets::PLACEHOLDER;
use rhapsody_cib::{Cib, Element, nvpair};
use rhapsody_ops::resource::tree;
use rhapsody_reports::{Report, messages};
use rhapsody_requests::secrets::{DeleteSecret, SecretName, SecretRecords, SetSecret};
use rhapsody_requests::wait::Wait;
use rhapsody_requests::{Nothing, SECRET_EXCHANGE};

const PARAMETERS: &str = "instance_attributes";

/// A method of the store that sets a secret, or deletes it with `None`.
type Writer = fn(&mut Store, &SecretName, Option<String>) -> anyhow::Result<()>;

fn or_secret_error<T>(ctx: &Ctx, result: anyhow::Result<T>) -> Done<T> {
    result.map_err(|error| ctx.stop(messages::secret_error(&format!("{error:#}"))))
}

fn refuse(ctx: &Ctx, name: &SecretName, problem: &str) -> Stop {
    let SecretName { resource, parameter } = name;
    ctx.stop(messages::secret_error(&format!("parameter '{parameter}' of '{resource}' {problem}")))
}

/// Requires that this user may change secrets, on this host.
async fn authorize(ctx: &Ctx) -> Done {
    if crate::local::cluster_files::is_remote_node(&ctx.app) {
        return Err(ctx.stop(messages::secret_error(
            "a remote node cannot reach the other nodes; run this on a cluster node",
        )));
    }
    cluster::check_acls(ctx).await
}

/// Stores a secret on all nodes and, unless `files_only`, sets the parameter to the placeholder.
pub async fn set(ctx: &Ctx, request: SetSecret) -> Done {
    let SetSecret { resource, parameter, value, files_only } = request;
    let name = SecretName { resource, parameter };
    or_secret_error(ctx, store::check_name(&name).and(store::check_value(&value)))?;
    if files_only {
        write_on_all_nodes(ctx, &name, Some(value)).await?;
        let nodes = remote::only(remote::present_needs(ctx).await?, &name);
        ctx.report_all(remote::send(ctx, &nodes, Lack::Warns).await?);
        return Ok(());
    }
    let old = cib::current(ctx).await?;
    let was_in_cib = configured_value(ctx, &old, &name)?.is_some_and(|value| value != PLACEHOLDER);
    // Check the change of the CIB first, so that a refusal leaves no files behind.
    resource::check_change(ctx, &old, &with_value(ctx, &old, &name, PLACEHOLDER)?).await?;
    authorize(ctx).await?;
    let whole = cib::whole(ctx).await?;
    let is_secret = configured_value(ctx, &whole, &name)?.as_deref() == Some(PLACEHOLDER);
    let nodes =
        remote::only(remote::needs_in(ctx, with_value(ctx, &whole, &name, PLACEHOLDER)?).await?, &name);
    remote::send(ctx, &nodes, Lack::Fails).await?;
    write_on_all_nodes(ctx, &name, Some(value)).await?;
    // Otherwise the change of the CIB sends it.
    if is_secret {
        ctx.report_all(remote::send(ctx, &nodes, Lack::Fails).await?);
    }
    set_in_cib(ctx, &name, PLACEHOLDER).await?;
    if was_in_cib {
        ctx.warning(messages::secret_in_checkpoints());
    }
    Ok(())
}

/// Returns a secret's value from this node's files.
pub async fn get(ctx: &Ctx, name: SecretName) -> Done<String> {
    cluster::check_acls(ctx).await?;
    or_secret_error(ctx, ctx.app.secrets.store().value(&name))
}

/// Fails unless this node has the secret and it matches its checksum.
pub async fn check(ctx: &Ctx, name: SecretName) -> Done {
    or_secret_error(ctx, ctx.app.secrets.store().verified(&name)).map(drop)
}

/// Turns a parameter's value in the CIB into a secret.
pub async fn stash(ctx: &Ctx, name: SecretName) -> Done {
    let value = match configured_value(ctx, &cib::current(ctx).await?, &name)? {
        None => return Err(refuse(ctx, &name, "is not set")),
        Some(value) if value == PLACEHOLDER => return Err(refuse(ctx, &name, "is a secret already")),
        Some(value) => value,
    };
    set(ctx, SetSecret { resource: name.resource, parameter: name.parameter, value, files_only: false }).await
}

/// Moves a secret's value back into the CIB.
pub async fn unstash(ctx: &Ctx, name: SecretName) -> Done {
    authorize(ctx).await?;
    distribute(ctx).await?;
    let value = get(ctx, name.clone()).await?;
    replace_placeholder(ctx, &name, &value).await?;
    write_on_all_nodes(ctx, &name, None).await?;
    remote::withdraw_deleted(ctx).await
}

/// Removes a secret from all nodes and, unless `files_only`, its parameter from the CIB.
pub async fn delete(ctx: &Ctx, request: DeleteSecret) -> Done {
    let name = SecretName { resource: request.resource, parameter: request.parameter };
    or_secret_error(ctx, store::check_name(&name))?;
    authorize(ctx).await?;
    if !request.files_only {
        replace_placeholder(ctx, &name, "").await?;
    }
    write_on_all_nodes(ctx, &name, None).await?;
    remote::withdraw_deleted(ctx).await
}

/// Distributes this node's secret files to all nodes, including files that were written by other means. A damaged
/// file is fetched again first, and stops the command if no node has it.
pub async fn sync(ctx: &Ctx, _: Nothing) -> Done {
    authorize(ctx).await?;
    let damaged = ctx.app.secrets.store().damage();
    distribute(ctx).await?;
    let left = ctx.app.secrets.store().damage();
    for damage in damaged.iter().filter(|damage| !left.contains(damage)) {
        ctx.warning(messages::secret_error(&format!("{damage}; the other nodes' version has replaced it")));
    }
    let write = select_writer(ctx).await?;
    or_secret_error(ctx, rewrite_all(&mut ctx.app.secrets.store(), write))?;
    ctx.report_all(distribute(ctx).await?);
    ctx.report_all(remote::send(ctx, &remote::present_needs(ctx).await?, Lack::Warns).await?);
    Ok(())
}

/// Writes each secret again with its current value. That gives it a new version, which replaces those of other nodes.
fn rewrite_all(store: &mut Store, write: Writer) -> anyhow::Result<()> {
    let read = |name: SecretName| {
        let value = store
            .value(&name)
            .map_err(|error| anyhow::anyhow!("{error:#}; store it again with 'cibsecret set'"))?;
        Ok((name, value))
    };
    let values = store.names().into_iter().map(read).collect::<anyhow::Result<Vec<_>>>()?;
    values.into_iter().try_for_each(|(name, value)| write(store, &name, Some(value)))
}

/// Handles another node's exchange: takes over its newer records, and returns this node's.
pub async fn exchange(ctx: &Ctx, received: SecretRecords) -> Done<SecretRecords> {
    // Fail on a host that has left the cluster: it must not get the secrets back.
    ctx.nodes()?;
    or_secret_error(ctx, secrets::respond(&ctx.app, received))
}

/// Sets a secret's files on all nodes, or removes them if `value` is `None`.
async fn write_on_all_nodes(ctx: &Ctx, name: &SecretName, value: Option<String>) -> Done {
    authorize(ctx).await?;
    // Exchange first, to find the highest version, and to detect an unreachable member before anything changes.
    distribute(ctx).await?;
    let write = select_writer(ctx).await?;
    or_secret_error(ctx, write(&mut ctx.app.secrets.store(), name, value))?;
    ctx.report_all(distribute(ctx).await?);
    Ok(())
}

/// Selects the function that writes a secret: [`Store::put_without_quorum`] if this partition lacks quorum and
/// `no-quorum-policy` is not `ignore`, and [`Store::put`] otherwise, also if the engine does not report on quorum.
///
/// Nodes exchange their secrets automatically, and the newest version wins. A secret that was written without quorum
/// must not replace that of the other partition when the two join.
async fn select_writer(ctx: &Ctx) -> Done<Writer> {
    let lacks_quorum = ctx.app.engine().quorum().await.is_ok_and(|quorum| !quorum.quorate)
        && cib::whole(ctx).await?.property("no-quorum-policy") != Some("ignore");
    Ok(if lacks_quorum { Store::put_without_quorum } else { Store::put })
}

/// Exchanges the secrets. Fails if an online node is not reached, and returns a warning for each unreached offline one.
async fn distribute(ctx: &Ctx) -> Done<Vec<Report>> {
    let timeout = ctx.request_timeout(secrets::EXCHANGE_TIMEOUT);
    let unreached = or_secret_error(ctx, secrets::exchange(&ctx.app, timeout).await)?;
    let members = ctx.app.engine().members().await.map(|view| view.members).unwrap_or_default();
    let mut warnings = Vec::new();
    for (node, error) in unreached {
        if members.iter().any(|member| member.online && member.name == node) {
            return Err(ctx.fail(super::access::hosts::unreachable_report(
                &node,
                SECRET_EXCHANGE.name,
                &error,
            )));
        }
        warnings.push(Report::warning(messages::secrets_not_sent()).on_node(node));
    }
    Ok(warnings)
}

/// Sets a secret parameter to a plain value, or removes it if that is empty, and waits for the cluster to react.
async fn replace_placeholder(ctx: &Ctx, name: &SecretName, value: &str) -> Done {
    if configured_value(ctx, &cib::current(ctx).await?, name)?.as_deref() != Some(PLACEHOLDER) {
        return Err(refuse(ctx, name, "is not a secret"));
    }
    set_in_cib(ctx, name, value).await?;
    // Wait before the files are removed: the resource is stopped with the parameters of its start, which need them.
    super::wait::idle_quietly(ctx, Wait::AsLongAsUsual).await
}

/// Returns the primitive, and its attribute set that has the parameter.
fn locate(ctx: &Ctx, cib: &Cib, name: &SecretName) -> Done<(Element, Option<Element>)> {
    let primitive = tree::find(cib, &name.resource).filter(|element| cib.name(*element) == "primitive");
    let primitive =
        primitive.ok_or_else(|| ctx.stop(messages::id_not_found(&name.resource, &["primitive"])))?;
    let mut sets = cib
        .children_named(primitive, PARAMETERS)
        .filter(|set| nvpair::find(cib, *set, &name.parameter).is_some());
    match (sets.next(), sets.next()) {
        (set, None) => Ok((primitive, set)),
        _ => Err(refuse(ctx, name, "has several values, and a secret has only one")),
    }
}

fn configured_value(ctx: &Ctx, cib: &Cib, name: &SecretName) -> Done<Option<String>> {
    let (_, set) = locate(ctx, cib, name)?;
    Ok(set.and_then(|set| nvpair::get(cib, set, &name.parameter)).map(str::to_owned))
}

/// Returns a copy of the CIB with the parameter set. An empty value removes it.
fn with_value(ctx: &Ctx, old: &Cib, name: &SecretName, value: &str) -> Done<Cib> {
    let mut new = old.clone();
    let (primitive, set) = locate(ctx, &new, name)?;
    let set = set.unwrap_or_else(|| nvpair::block_mut(&mut new, primitive, PARAMETERS));
    nvpair::set_or_remove(&mut new, set, &name.parameter, value);
    Ok(new)
}

async fn set_in_cib(ctx: &Ctx, name: &SecretName, value: &str) -> Done {
    for attempt in commit::attempts() {
        let old = cib::current(ctx).await?;
        if commit::apply(ctx, &old, with_value(ctx, &old, name, value)?, attempt).await? {
            return Ok(());
        }
    }
    Err(Stop)
}
