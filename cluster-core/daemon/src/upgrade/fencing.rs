//! Keeps an upgrade from taking a fence device out of use.

use anyhow::{Context, bail, ensure};
use rhapsody_cib::Cib;
use rhapsody_client::Client;
use rhapsody_fencing::assignment::{self, Assigned};
use rhapsody_protocol::{Request, Response};

/// Fails if the running core uses a device for nodes that this program would deny it.
pub(super) fn check(client: &mut Client) -> anyhow::Result<()> {
    if assignment::is_applied_by(client.hello().build.trim_start_matches("rhapsody-core ")) {
        return Ok(());
    }
    let unread = "the fence devices cannot be read from the running core";
    let Response::Snapshot { cib } = client.request(Request::Snapshot).context(unread)? else {
        bail!(unread)
    };
    let devices = assignment::all(&Cib::parse(&cib).context(unread)?, rhapsody_host::unix_seconds() as i64);
    let lines: String = devices
        .into_iter()
        .filter(Assigned::is_in_doubt)
        .map(|it| format!("\n  {}", it.with_repair()))
        .collect();
    ensure!(
        lines.is_empty(),
        "this version would not fence with these devices, so the running core must stay. It can switch the wrong \
         machine with them, so correct them now:{lines}"
    );
    Ok(())
}
