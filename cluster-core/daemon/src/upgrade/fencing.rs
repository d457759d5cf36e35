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
    check_devices(&Cib::parse(&cib).context(unread)?)
}

fn check_devices(cib: &Cib) -> anyhow::Result<()> {
    let devices = assignment::all(cib, rhapsody_host::unix_seconds() as i64);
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

#[cfg(test)]
mod tests {
    use super::*;

    fn check_board(parameters: &str) -> anyhow::Result<()> {
        let xml = format!(
            "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources>\
             <primitive id='board' class='stonith' type='fence_ipmilan'><instance_attributes id='i'>\
             <nvpair id='a' name='ip' value='192.0.2.1'/>{parameters}</instance_attributes></primitive>\
             </resources></configuration></cib>"
        );
        check_devices(&Cib::parse(&xml).unwrap())
    }

    #[test]
    fn a_device_that_would_count_for_nobody_is_named_with_its_repair() {
        let error = check_board("").unwrap_err().to_string();
        assert!(error.contains("update board pcmk_host_list="), "{error}");
        check_board("<nvpair id='l' name='pcmk_host_list' value='n1'/>").unwrap();
    }
}
