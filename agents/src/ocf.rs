//! The conventions that all OCF agents share: exit codes, parameters from the environment, and exit reasons.
//!
//! The contract is the OCF resource agent API 1.0, as Pacemaker and the resource-agents package implement it.
//! Parameters are `OCF_RESKEY_*` variables, the result is the exit code, and a line `ocf-exit-reason:TEXT` on stderr
//! gives the reason for a failure.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::ops::RangeInclusive;
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Duration;

/// The values that a duration parameter may have: from a millisecond to a day.
const SECONDS_RANGE: RangeInclusive<f64> = 0.001..=86_400.0;
/// The directory for state files if `HA_RSCTMP` is not set.
const DEFAULT_TMP_DIR: &str = "/run/resource-agents";

/// The exit codes of the API that our agents use.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exit {
    Success = 0,
    /// An error for which there is no more specific code.
    Generic = 1,
    /// The agent does not have the action.
    Unimplemented = 3,
    /// The agent lacks a privilege.
    Permission = 4,
    /// Something that the resource needs is missing on this node.
    Installed = 5,
    /// The parameters are invalid.
    Configured = 6,
    NotRunning = 7,
    Promoted = 8,
}

/// A failed action: its exit code, and the exit reason for the operator.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failure {
    pub exit: Exit,
    pub reason: String,
}

impl Failure {
    pub fn new(exit: Exit, reason: impl Into<String>) -> Self {
        Failure { exit, reason: reason.into() }
    }

    pub fn configured(reason: impl Into<String>) -> Self {
        Self::new(Exit::Configured, reason)
    }

    pub fn generic(reason: impl Into<String>) -> Self {
        Self::new(Exit::Generic, reason)
    }

    /// The error for an action that `agent` does not have. `supported` lists those that it has.
    pub fn unimplemented(agent: &str, action: &str, supported: &str) -> Self {
        Self::new(Exit::Unimplemented, format!("{agent} has no action {action}; it has {supported}"))
    }
}

pub type Outcome = Result<Exit, Failure>;

/// Runs one action of an agent in the environment of this process, and prints the exit reason if it fails.
pub fn main(action: &str, run: fn(&str, &Env) -> Outcome) -> ExitCode {
    let outcome = Env::from_vars(std::env::vars_os()).and_then(|env| run(action, &env));
    let exit = outcome.unwrap_or_else(|failure| {
        eprintln!("ocf-exit-reason:{}", failure.reason);
        failure.exit
    });
    ExitCode::from(exit as u8)
}

/// The environment of one call.
#[derive(Debug, Clone, Default)]
pub struct Env {
    /// The `OCF_RESKEY_*` variables, without that prefix.
    params: BTreeMap<String, String>,
    /// `HA_RSCTMP`.
    tmp_dir: Option<PathBuf>,
    /// `OCF_RESOURCE_INSTANCE`.
    instance: Option<String>,
}

impl Env {
    pub fn from_vars(vars: impl IntoIterator<Item = (OsString, OsString)>) -> Result<Self, Failure> {
        let mut env = Env::default();
        for (name, value) in vars {
            let Some(name) = name.to_str() else { continue };
            match name {
                "HA_RSCTMP" if !value.is_empty() => env.tmp_dir = Some(PathBuf::from(value)),
                "OCF_RESOURCE_INSTANCE" => {
                    env.instance = Some(value.to_string_lossy().into_owned());
                }
                _ => {
                    if let Some(name) = name.strip_prefix("OCF_RESKEY_") {
                        let value = value
                            .into_string()
                            .map_err(|_| Failure::configured(format!("parameter {name} is not UTF-8")))?;
                        env.params.insert(name.to_owned(), value);
                    }
                }
            }
        }
        Ok(env)
    }

    #[cfg(test)]
    pub fn from_parameters(parameters: &[(&str, &str)]) -> Env {
        let params = parameters.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        Env { params: params.collect(), ..Env::default() }
    }

    /// A parameter; an empty one counts as absent, as everywhere in resource-agents.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.params.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// A boolean parameter. As in resource-agents, any value that [`is_true`] does not know is false, not an error.
    pub fn flag(&self, name: &str, default: bool) -> bool {
        self.get(name).map_or(default, is_true)
    }

    pub fn number(&self, name: &str, default: u32) -> Result<u32, Failure> {
        let Some(text) = self.get(name) else { return Ok(default) };
        text.parse().map_err(|_| Failure::configured(format!("{name}={text} is not a number of 0 or more")))
    }

    /// Parses a positive duration, written as `5`, `5s` or `0.5s`.
    pub fn seconds(&self, name: &str, default: Duration) -> Result<Duration, Failure> {
        let Some(text) = self.get(name) else { return Ok(default) };
        let seconds: Option<f64> = text.strip_suffix('s').unwrap_or(text).parse().ok();
        seconds
            .filter(|seconds| SECONDS_RANGE.contains(seconds))
            .map(Duration::from_secs_f64)
            .ok_or_else(|| Failure::configured(format!("{name}={text} is not a time in seconds, such as 5s")))
    }

    /// The timeout of this operation.
    pub fn operation_timeout(&self) -> Option<Duration> {
        self.get("CRM_meta_timeout")?.parse().ok().filter(|ms| *ms > 0).map(Duration::from_millis)
    }

    /// The path of a resource's state file, which does not survive a reboot.
    pub fn state_file(&self, agent: &str, id: &str) -> PathBuf {
        self.tmp_dir().join(format!("rhapsody-{agent}-{}.state", id.replace('/', "_")))
    }

    /// The names of the parameters that the user has configured.
    fn parameter_names(&self) -> impl Iterator<Item = &str> {
        self.params.keys().map(String::as_str).filter(|name| !is_set_by_cluster(name))
    }

    /// Whether this monitor is a probe, which has no interval. For a probe, "not running" is a normal result.
    pub fn is_probe(&self) -> bool {
        self.get("CRM_meta_interval").unwrap_or("0") == "0"
    }

    /// The directory for agents' state that must not survive a reboot.
    pub fn tmp_dir(&self) -> PathBuf {
        self.tmp_dir.clone().unwrap_or_else(|| PathBuf::from(DEFAULT_TMP_DIR))
    }

    /// The resource's id, which may end in the number of a clone instance, as in `web:1`.
    pub fn instance(&self) -> &str {
        self.instance.as_deref().unwrap_or("default")
    }
}

fn is_set_by_cluster(parameter: &str) -> bool {
    parameter.starts_with("CRM_meta_") || matches!(parameter, "crm_feature_set" | "OCF_CHECK_LEVEL")
}

/// Parses a boolean as resource-agents does.
pub fn is_true(value: &str) -> bool {
    matches!(value.to_ascii_lowercase().as_str(), "yes" | "true" | "1" | "on" | "ja")
}

/// Fails with one error that lists all unknown parameters.
pub fn refuse_unknown(env: &Env, agent: &str, accepted: &[&str]) -> Result<(), Failure> {
    let unknown: Vec<&str> = env.parameter_names().filter(|name| !accepted.contains(name)).collect();
    if unknown.is_empty() {
        return Ok(());
    }
    Err(Failure::configured(format!(
        "{agent} does not know the parameter{} {}; it takes {}",
        if unknown.len() == 1 { "" } else { "s" },
        unknown.join(", "),
        accepted.join(", ")
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn from_vars(pairs: &[(&str, &str)]) -> Env {
        Env::from_vars(pairs.iter().map(|(name, value)| (name.into(), value.into()))).unwrap()
    }

    #[test]
    fn parameters_come_from_the_environment() {
        let env = from_vars(&[
            ("OCF_RESKEY_ip", " 10.0.0.1 "),
            ("OCF_RESKEY_nic", ""),
            ("OCF_RESKEY_CRM_meta_interval", "10000"),
            ("PATH", "/bin"),
        ]);
        assert_eq!(env.get("ip"), Some("10.0.0.1"));
        assert_eq!(env.get("nic"), None, "empty is absent");
        assert_eq!(env.parameter_names().collect::<Vec<_>>(), ["ip", "nic"]);
    }

    #[test]
    fn a_probe_has_no_interval() {
        assert!(from_vars(&[]).is_probe());
        assert!(!from_vars(&[("OCF_RESKEY_CRM_meta_interval", "10000")]).is_probe());
    }

    #[test]
    fn unknown_parameters_are_named() {
        let env = Env::from_parameters(&[("ip", "x"), ("ipp", "x"), ("CRM_meta_timeout", "1")]);
        let failure = refuse_unknown(&env, "IPaddr2", &["ip"]).unwrap_err();
        assert_eq!(failure.exit, Exit::Configured);
        assert!(failure.reason.contains("parameter ipp;"), "{failure:?}");
        assert!(refuse_unknown(&env, "IPaddr2", &["ip", "ipp"]).is_ok());
    }
}
