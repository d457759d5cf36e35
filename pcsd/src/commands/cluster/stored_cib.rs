//! Changes to the CIB on the disk of a stopped node, which have to precede its next start.

use crate::auth::acl_filter;
use crate::run::{Ctx, Done};
use rhapsody_cib::{Cib, nvpair};
use rhapsody_reports::messages;
use rhapsody_requests::Nothing;

/// Removes the `cluster-name` property for `pcs cluster rename`. The cluster sets it again from corosync.conf.
pub async fn remove_cluster_name(ctx: &Ctx, _: Nothing) -> Done {
    remove_properties(ctx, &["cluster-name"])
}

/// Removes cluster properties from the stored CIB, if there is one. Fails if the cluster runs on this node.
pub fn remove_properties(ctx: &Ctx, names: &[&str]) -> Done {
    if ctx.app.engine().is_running() {
        return Err(ctx.stop(messages::cluster_request_failed("the cluster must be stopped on this node")));
    }
    let Some(old) = load(ctx)? else { return Ok(()) };
    let mut new = old.clone();
    let mut changed = false;
    for set in old.crm_config().into_iter().flat_map(|section| old.children(section)) {
        for name in names {
            changed |= nvpair::remove(&mut new, set, name);
        }
    }
    if changed { store(ctx, &old, new) } else { Ok(()) }
}

fn load(ctx: &Ctx) -> Done<Option<Cib>> {
    let stored =
        ctx.app.engine().stored_cib().and_then(|xml| Ok(xml.as_deref().map(Cib::parse).transpose()?));
    stored.map_err(|error| ctx.stop(messages::cib_load_error(error)))
}

/// Checks the change against the ACLs, and stores `new` with the next epoch.
fn store(ctx: &Ctx, old: &Cib, mut new: Cib) -> Done {
    if !ctx.user.is_superuser() {
        acl_filter::check_change(&ctx.user, old, old, &new)
            .map_err(|denied| ctx.stop(messages::not_authorized_by_acls(denied)))?;
    }
    // A change would make an outdated store look current.
    if ctx.app.engine().capabilities().engine == rhapsody_engine::EngineKind::Embedded {
        rhapsody_host::last_engine::check(&ctx.app.paths)
            .map_err(|text| ctx.stop(messages::cluster_request_failed(text)))?;
    }
    let mut version = old.version();
    version.epoch += 1;
    new.set_version(version);
    let stored = ctx.app.engine().store_cib(&new.to_xml());
    stored.map_err(|error| ctx.stop(messages::cib_not_durable(&format!("{error:#}"))))
}
