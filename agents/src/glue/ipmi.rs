//! `external/ipmi`: translates cluster-glue's parameters and runs `fence_ipmilan`.

use super::metadata::Parameter;
use super::{FAILED, Plugin, unsupported_action};
use crate::fence::options::Options;
use std::io::Write;
use std::process::{Command, Stdio};

pub const PLUGIN: Plugin = Plugin {
    name: "external/ipmi",
    description: "A management board; the same as stonith:fence_ipmilan, whose parameters are called otherwise",
    parameters: &[
        Parameter { name: "hostname", required: true, description: "The machine that it switches" },
        Parameter { name: "ipaddr", required: true, description: "Address of the board (fence_ipmilan: ip)" },
        Parameter {
            name: "userid",
            required: true,
            description: "User of the board (fence_ipmilan: username)",
        },
        Parameter {
            name: "passwd",
            required: true,
            description: "The user's password (fence_ipmilan: password)",
        },
        Parameter {
            name: "interface",
            required: false,
            description: "lan or lanplus (fence_ipmilan: lanplus=1)",
        },
        Parameter { name: "ipport", required: false, description: "Port of the board" },
        Parameter { name: "priv", required: false, description: "Privilege level (fence_ipmilan: privlvl)" },
        Parameter {
            name: "ipmitool",
            required: false,
            description: "Path of ipmitool (fence_ipmilan: ipmitool_path)",
        },
    ],
    hosts: "hostname",
    perform,
};

const AGENT: &str = "/usr/sbin/fence_ipmilan";

fn perform(action: &str, options: &Options) -> Result<u8, String> {
    if !matches!(action, "on" | "off" | "reboot" | "status" | "monitor") {
        return Err(unsupported_action(&PLUGIN, action));
    }
    let missing = |error| {
        format!(
            "external/ipmi needs {AGENT}, which cannot be run: {error}; install fence-agents (fence-agents-ipmilan)"
        )
    };
    let mut agent = Command::new(AGENT).stdin(Stdio::piped()).spawn().map_err(missing)?;
    if let Some(mut stdin) = agent.stdin.take() {
        // Ignore a broken pipe: if the agent exits early, its exit code reports the error.
        let _ = stdin.write_all(ipmilan_input(action, options).as_bytes());
    }
    let status = agent.wait().map_err(|error| format!("{AGENT} does not end: {error}"))?;
    Ok(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(FAILED))
}

fn ipmilan_input(action: &str, options: &Options) -> String {
    let mut text = format!("action={action}\n");
    for (old, new) in [
        ("ipaddr", "ip"),
        ("userid", "username"),
        ("passwd", "password"),
        ("ipport", "ipport"),
        ("priv", "privlvl"),
        ("ipmitool", "ipmitool_path"),
    ] {
        if let Some(value) = options.get(old) {
            text += &format!("{new}={value}\n");
        }
    }
    if options.get("interface") == Some("lanplus") {
        text += "lanplus=1\n";
    }
    text
}

#[test]
fn parameters_are_translated_for_fence_ipmilan() {
    let old = "ipaddr=192.0.2.9\nuserid=admin\npasswd=a=b\ninterface=lanplus\nhostname=n2\nnodename=n2\n";
    let options = Options::read(&[], old.as_bytes()).unwrap();
    let new = "action=off\nip=192.0.2.9\nusername=admin\npassword=a=b\nlanplus=1\n";
    assert_eq!(ipmilan_input("off", &options), new);
}
