//! `ocf:rhapsody:Dummy`: a resource that consists only of a state file, for tests and first steps.
//!
//! It has the parameters and behaviour of `ocf:heartbeat:Dummy`: it is running wherever its state file exists.

use std::fs::{self, OpenOptions};
use std::io::ErrorKind;
use std::path::PathBuf;

use crate::ocf::{Env, Exit, Failure, Outcome, refuse_unknown};

const PARAMETERS: &[&str] = &["state", "fake"];

pub fn run(action: &str, env: &Env) -> Outcome {
    match action {
        "meta-data" => {
            print!("{METADATA}");
            Ok(Exit::Success)
        }
        "start" | "migrate_from" => start(env),
        "stop" | "migrate_to" => stop(env),
        "monitor" | "status" => monitor(env),
        "reload" | "reload-agent" if state_file(env).exists() => Ok(Exit::Success),
        "reload" | "reload-agent" => Ok(Exit::NotRunning),
        "validate-all" => validate(env),
        _ => Err(Failure::unimplemented(
            "Dummy",
            action,
            "start, stop, monitor, reload, migrate_to, migrate_from, validate-all and meta-data",
        )),
    }
}

fn state_file(env: &Env) -> PathBuf {
    match env.get("state") {
        Some(path) => PathBuf::from(path),
        // Replace slashes, so that an instance name cannot escape the directory.
        None => env.tmp_dir().join(format!("Dummy-{}.state", env.instance().replace('/', "_"))),
    }
}

fn start(env: &Env) -> Outcome {
    let path = state_file(env);
    if env.get("state").is_none() {
        // The directory is on a tmpfs, and may not have been recreated since the boot.
        let _ = fs::create_dir_all(env.tmp_dir());
    }
    OpenOptions::new()
        .create(true)
        .append(true)
        .open(&path)
        .map_err(|error| Failure::generic(format!("cannot write state file {}: {error}", path.display())))?;
    Ok(Exit::Success)
}

fn stop(env: &Env) -> Outcome {
    let path = state_file(env);
    match fs::remove_file(&path) {
        Ok(()) => Ok(Exit::Success),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(Exit::Success),
        Err(error) => Err(Failure::generic(format!("cannot remove state file {}: {error}", path.display()))),
    }
}

fn monitor(env: &Env) -> Outcome {
    let path = state_file(env);
    match fs::metadata(&path) {
        Ok(metadata) if metadata.is_file() => Ok(Exit::Success),
        Ok(_) => Err(Failure::generic(format!("{} exists but is not a file", path.display()))),
        Err(error) if error.kind() == ErrorKind::NotFound && env.is_probe() => Ok(Exit::NotRunning),
        Err(error) if error.kind() == ErrorKind::NotFound => {
            Err(Failure::new(Exit::NotRunning, format!("no state file {}", path.display())))
        }
        Err(error) => Err(Failure::generic(format!("cannot read state file {}: {error}", path.display()))),
    }
}

fn validate(env: &Env) -> Outcome {
    refuse_unknown(env, "Dummy", PARAMETERS)?;
    let path = state_file(env);
    let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty());
    // The default directory need not exist, because `start` creates it.
    match dir {
        Some(dir) if env.get("state").is_some() && !dir.is_dir() => {
            Err(Failure::configured(format!("the directory of state file {} does not exist", path.display())))
        }
        _ => Ok(Exit::Success),
    }
}

const METADATA: &str = r#"<?xml version="1.0"?>
<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
<resource-agent name="Dummy" version="1.0">
<version>1.0</version>
<longdesc lang="en">
A resource without a service behind it: it is running where its state file exists.
It is meant for trying out and testing a cluster, and takes the same parameters as ocf:heartbeat:Dummy.
</longdesc>
<shortdesc lang="en">Resource without a service, for tests</shortdesc>
<parameters>
<parameter name="state" unique="1">
<longdesc lang="en">
Path of the state file. The default is a file named after the resource, in the directory for
the run-time data of resource agents.
</longdesc>
<shortdesc lang="en">State file</shortdesc>
<content type="string" default="" />
</parameter>
<parameter name="fake" unique="0" reloadable="1">
<longdesc lang="en">
Any text. Changing it reloads the resource and does nothing else.
</longdesc>
<shortdesc lang="en">Value for testing reloads</shortdesc>
<content type="string" default="dummy" />
</parameter>
</parameters>
<actions>
<action name="start" timeout="20s" />
<action name="stop" timeout="20s" />
<action name="monitor" timeout="20s" interval="10s" depth="0" />
<action name="reload" timeout="20s" />
<action name="reload-agent" timeout="20s" />
<action name="migrate_to" timeout="20s" />
<action name="migrate_from" timeout="20s" />
<action name="validate-all" timeout="20s" />
<action name="meta-data" timeout="5s" />
</actions>
</resource-agent>
"#;

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    const PROBE: &str = "0";
    const RECURRING: &str = "10000";

    /// The environment of an operation of the resource `d/1`.
    fn env(tmp_dir: &Path, interval_ms: &str) -> Env {
        Env::from_vars([
            ("HA_RSCTMP".into(), tmp_dir.into()),
            ("OCF_RESOURCE_INSTANCE".into(), "d/1".into()),
            ("OCF_RESKEY_CRM_meta_interval".into(), interval_ms.into()),
        ])
        .unwrap()
    }

    #[test]
    fn only_a_recurring_monitor_gives_a_reason_for_a_missing_file() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().join("state");
        assert_eq!(run("monitor", &env(&dir, PROBE)), Ok(Exit::NotRunning));
        assert_eq!(run("monitor", &env(&dir, RECURRING)).unwrap_err().exit, Exit::NotRunning);
    }

    #[test]
    fn runs_where_its_file_is() {
        let temp = tempfile::tempdir().unwrap();
        let dir = temp.path().join("state");
        let probe = env(&dir, PROBE);
        assert_eq!(run("stop", &probe), Ok(Exit::Success), "stop is idempotent");
        assert_eq!(run("start", &probe), Ok(Exit::Success));
        assert_eq!(run("start", &probe), Ok(Exit::Success), "start is idempotent");
        assert!(dir.join("Dummy-d_1.state").is_file());
        assert_eq!(run("monitor", &env(&dir, RECURRING)), Ok(Exit::Success));
        assert_eq!(run("stop", &probe), Ok(Exit::Success));
        assert_eq!(run("monitor", &probe), Ok(Exit::NotRunning));
    }

    #[test]
    fn an_unknown_action_is_unimplemented() {
        assert_eq!(run("fly", &Env::default()).unwrap_err().exit, Exit::Unimplemented);
    }
}
