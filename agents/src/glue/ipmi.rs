//! `external/ipmi`: translates cluster-glue's parameters and runs `fence_ipmilan`.

use super::Plugin;
use super::metadata::Parameter;
use crate::fence::api::{FAILED, Outcome};
use crate::fence::options::Options;
use std::io::Write;
use std::process::{Command, Stdio};

pub const PLUGIN: Plugin = Plugin {
    name: "external/ipmi",
    description: "Fences through a BMC with IPMI; stonith:fence_ipmilan with cluster-glue's parameter names",
    parameters: &[
        Parameter::required("hostname", "The machine that this device fences"),
        Parameter::required("ipaddr", "Address of the BMC (fence_ipmilan: ip)"),
        Parameter::required("userid", "User of the BMC (fence_ipmilan: username)"),
        Parameter::required("passwd", "The user's password (fence_ipmilan: password)"),
        Parameter::optional("interface", "lan or lanplus (fence_ipmilan: lanplus=1)"),
        Parameter::optional("ipport", "Port of the BMC"),
        Parameter::optional("priv", "Privilege level (fence_ipmilan: privlvl)"),
        Parameter::optional("ipmitool", "Path of ipmitool (fence_ipmilan: ipmitool_path)"),
    ],
    hosts_parameter: Some("hostname"),
    perform,
};

const AGENT: &str = "/usr/sbin/fence_ipmilan";

/// The parameters whose values are passed on unchanged: cluster-glue's name, and that of `fence_ipmilan`.
const TRANSLATIONS: [(&str, &str); 6] = [
    ("ipaddr", "ip"),
    ("userid", "username"),
    ("passwd", "password"),
    ("ipport", "ipport"),
    ("priv", "privlvl"),
    ("ipmitool", "ipmitool_path"),
];

fn perform(action: &str, options: &Options) -> Outcome {
    if !matches!(action, "on" | "off" | "reboot" | "status" | "monitor") {
        return Err(PLUGIN.unsupported(action));
    }
    let mut agent = Command::new(AGENT).stdin(Stdio::piped()).spawn().map_err(|error| {
        format!(
            "external/ipmi needs {AGENT}, which cannot be run: {error}; \
             install fence-agents (fence-agents-ipmilan)"
        )
    })?;
    if let Some(mut stdin) = agent.stdin.take() {
        // Ignore a broken pipe: if the agent exits early, its exit code reports the error.
        let _ = stdin.write_all(ipmilan_input(action, options).as_bytes());
    }
    let status = agent.wait().map_err(|error| format!("cannot wait for {AGENT}: {error}"))?;
    Ok(status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(FAILED))
}

/// The `key=value` lines for the stdin of `fence_ipmilan`.
fn ipmilan_input(action: &str, options: &Options) -> String {
    let mut text = format!("action={action}\n");
    for (glue_name, ipmilan_name) in TRANSLATIONS {
        if let Some(value) = options.get(glue_name) {
            text += &format!("{ipmilan_name}={value}\n");
        }
    }
    if options.get("interface") == Some("lanplus") {
        text += "lanplus=1\n";
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parameters_are_translated_for_fence_ipmilan() {
        let given =
            "ipaddr=192.0.2.9\nuserid=admin\npasswd=a=b\ninterface=lanplus\nhostname=n2\nnodename=n2\n";
        let options = Options::read(&[], given.as_bytes()).unwrap();
        let expected = "action=off\nip=192.0.2.9\nusername=admin\npassword=a=b\nlanplus=1\n";
        assert_eq!(ipmilan_input("off", &options), expected);
    }
}
