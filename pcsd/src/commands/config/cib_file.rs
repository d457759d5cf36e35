//! `config restore` with a CIB in place of a backup, which is how the configuration of a stopped cluster is changed.

use crate::backup::{self, Backup};
use crate::commands::Ctx;
use crate::{cluster_files, peers};
use anyhow::{Context, anyhow, bail, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_api::messages;
use rhapsody_cib::{Cib, secrets, unsupported};
use rhapsody_conf::Conf;
use rhapsody_engine::migration;
use rhapsody_rest::{self as rest, Nothing};
use rhapsody_text::input::{self, Kind};

/// `None` for a tarball, or anything else that is not XML.
pub fn as_xml(bytes: &[u8]) -> Option<String> {
    input::stream(bytes, Kind::Cib).ok().filter(|text| text.trim_start().starts_with('<'))
}

/// Checks the CIB, and packs it with this node's corosync.conf, so that nodes of any release can restore it.
pub async fn to_tarball(ctx: &Ctx, xml: &str) -> anyhow::Result<Vec<u8>> {
    let engine = ctx.app.engine();
    let conf = crate::corosync::text(&ctx.app.paths)?.context("this node has no corosync.conf")?;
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
    check_up_to_date(ctx, stored.version().base(), &conf).await?;
    backup::create_minimal(&cib, &conf)
}

/// A node that stopped early lacks the later changes, and an edited copy of its files would undo them.
async fn check_up_to_date(ctx: &Ctx, version: (u64, u64), conf: &str) -> anyhow::Result<()> {
    let (others, timeout) =
        (cluster_files::other_names(&ctx.app), ctx.request_timeout(peers::REQUEST_TIMEOUT));
    let responses =
        peers::call_all(&ctx.app, &others, rest::CONFIG_BACKUP, &Nothing {}, &ctx.user, timeout).await;
    let settings = |text: &str| Conf::parse(text).ok().map(|conf| conf.unversioned());
    for (node, response) in responses {
        // A new disk has no backup to give. A node that is unreachable fails the restore itself.
        let Ok(tarball) = response else { continue };
        let theirs = Backup::parse(&BASE64_STANDARD.decode(tarball)?)?;
        ensure!(
            Cib::parse(&theirs.cib())?.version().base() <= version,
            "{node} has a newer configuration than this node; make the change and run this command there"
        );
        ensure!(
            settings(&theirs.corosync_conf()) == settings(conf),
            "{node} has a different corosync.conf; first run 'rhapsody cluster sync corosync' on the node with the right one"
        );
    }
    Ok(())
}
