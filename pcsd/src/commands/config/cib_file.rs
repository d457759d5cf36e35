//! `config restore` with a CIB in place of a backup, which is how the configuration of a stopped cluster is changed.

use super::newest::Copies;
use super::tarball;
use crate::local::cluster_files;
use crate::run::Ctx;
use anyhow::{Context, anyhow, bail, ensure};
use rhapsody_cib::{Cib, secrets, unsupported};
use rhapsody_engine::migration;
use rhapsody_reports::messages;
use rhapsody_requests::workstation::Answer;
use rhapsody_text::input::{self, Kind};

/// `None` for a tarball, or anything else that is not XML.
pub fn as_xml(bytes: &[u8]) -> Option<String> {
    input::stream(bytes, Kind::Cib).ok().filter(|text| text.trim_start().starts_with('<'))
}

/// Checks the CIB, and packs it with this node's corosync.conf, so that nodes of any release can restore it.
pub async fn to_tarball(ctx: &Ctx, xml: &str) -> anyhow::Result<Vec<u8>> {
    let engine = ctx.app.engine();
    let conf = crate::local::corosync::text(&ctx.app.paths)?.context("this node has no corosync.conf")?;
    let stored = engine.stored_cib()?.and_then(|xml| Cib::parse(&xml).ok()).unwrap_or_else(Cib::empty);
    let mut cib = migration::without_status(
        Cib::parse(xml).map_err(|error| anyhow!("the CIB cannot be read: {error}"))?,
    );
    if let Err(lost) = secrets::put_back(&stored, &mut cib) {
        bail!("{}", messages::secret_is_hidden(&lost.name, &lost.owner).message);
    }
    if let Some(error) = cib.errors_since(&stored).first() {
        bail!("the CIB is invalid: {error}");
    }
    if let Some(setting) =
        unsupported::unsafe_since(&cib, &stored).filter(|_| !engine.capabilities().all_settings)
    {
        bail!("{setting}");
    }
    check_up_to_date(ctx).await?;
    tarball::create_minimal(&cib, &conf)
}

/// A node that stopped early lacks the later changes, and an edited copy of its files would undo them.
async fn check_up_to_date(ctx: &Ctx) -> anyhow::Result<()> {
    // A node that is unreachable fails the restore itself, and a damaged one is what a restore is for.
    let others = cluster_files::other_names(&ctx.app);
    let Ok(mut copies) = Copies::of(ctx, &others).await else { return Ok(()) };
    // The restore refuses a running cluster, and says so more clearly.
    if let Some(Answer { host, .. }) = copies.holder_of_cib().filter(|it| it.summary.quorate.is_none()) {
        ensure!(
            host == copies.here,
            "{host} has a newer configuration than this node; make the change and run this command there"
        );
    }
    if let Some(node) = copies.with_other_conf() {
        bail!(
            "{node} has a different corosync.conf; first run 'rhapsody cluster sync corosync' on the node with the right one"
        );
    }
    Ok(())
}
