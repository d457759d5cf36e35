//! Keeps a core from being replaced by one that the cluster would not admit. Its services would stay unwatched.

use anyhow::{Context, bail};
use rhapsody_cib::Cib;
use rhapsody_cib::rules::dialect;
use rhapsody_client::Client;
use rhapsody_host::release;
use rhapsody_protocol::{Request, Response};

/// Fails if the running core or any member is older than [`release::OLDEST`].
pub(super) fn check(client: &mut Client) -> anyhow::Result<()> {
    let running = client.hello().build.trim_start_matches("rhapsody-core ");
    require("the running core", running)?;
    // A core of this version admits no such member.
    if running == env!("CARGO_PKG_VERSION") {
        return Ok(());
    }
    let unread = "the versions of the members cannot be read from the running core";
    let Response::Snapshot { cib } = client.request(Request::Snapshot).context(unread)? else {
        bail!(unread)
    };
    let cib = Cib::parse(&cib).context(unread)?;
    dialect::members(&cib).iter().try_for_each(|member| require(member.name, member.program))
}

fn require(peer: &str, version: &str) -> anyhow::Result<()> {
    match release::refusal(peer, version) {
        Some(reason) => {
            bail!("{reason}. Upgrade all nodes to {} first, or stop the cluster.", release::OLDEST)
        }
        None => Ok(()),
    }
}
