//! Keeps an upgrade from taking a fence device out of use.

use anyhow::{Context, bail, ensure};
use rhapsody_cib::Cib;
use rhapsody_client::Client;
use rhapsody_fencing::assignment;
use rhapsody_protocol::{Request, Response};

/// Fails if the running core uses a device for nodes that this program would deny it.
pub(super) fn check(client: &mut Client) -> anyhow::Result<()> {
    let running = client.hello().build.trim_start_matches("rhapsody-core ").to_owned();
    if running == env!("CARGO_PKG_VERSION") {
        return Ok(());
    }
    let unread = "the fence devices cannot be read from the running core";
    let Response::Snapshot { cib } = client.request(Request::Snapshot).context(unread)? else {
        bail!(unread)
    };
    check_devices(&Cib::parse(&cib).context(unread)?, &running)
}

fn check_devices(cib: &Cib, running: &str) -> anyhow::Result<()> {
    let devices = assignment::all(cib, rhapsody_host::unix_seconds() as i64);
    let lines: String = devices
        .into_iter()
        .filter(|it| it.is_in_doubt() && !it.is_applied_by(running))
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

    fn check_device(agent: &str, parameters: &str) -> anyhow::Result<()> {
        let xml = format!(
            "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources>\
             <primitive id='device' class='stonith' type='{agent}'><instance_attributes id='i'>\
             {parameters}</instance_attributes></primitive></resources></configuration></cib>"
        );
        check_devices(&Cib::parse(&xml).unwrap(), "0.9.0")
    }

    #[test]
    fn a_device_that_would_lose_its_nodes_is_named_with_its_repair() {
        let key = "<nvpair id='a' name='key' value='1'/>";
        let error = check_device("fence_mpath", key).unwrap_err().to_string();
        assert!(error.contains("update device pcmk_host_list="), "{error}");
        check_device("fence_mpath", &format!("{key}<nvpair id='l' name='pcmk_host_list' value='n1'/>"))
            .unwrap();
    }

    #[test]
    fn a_device_that_the_running_core_does_not_use_either_is_no_obstacle() {
        check_device("fence_ipmilan", "<nvpair id='a' name='ip' value='192.0.2.1'/>").unwrap();
    }
}
