//! v0: the files that other hosts write, remove and fetch on this one.

use crate::commands::config::backup::restore_here;
use crate::commands::config::tarball::{Backup, Scope};
use crate::http::{Call, Reply};
use crate::replication::node_files;
use crate::replication::node_files::{Overwrite, Target};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use rhapsody_host::files;
use serde_json::{Map, Value, json};

/// A file of a request to [`put_file`], validated and decoded.
struct NewFile<'a> {
    target: Target<'a>,
    bytes: Vec<u8>,
    overwrite: Overwrite,
}

/// Writes the files of the request, and returns the result of each. All are checked before the first is written.
pub async fn put_file(call: Call) -> Result<Reply, Reply> {
    let requested = files_by_label(&call)?;
    let mut checked = Vec::new();
    for (label, file) in &requested {
        checked.push((label, NewFile::parse(file).map_err(|problem| invalid_file(label, &problem))?));
    }
    let mut results = Map::new();
    for (label, file) in checked {
        let (code, message) = file.target.put(&call.app, &file.bytes, file.overwrite);
        results.insert(label.clone(), json!({"code": code, "message": message}));
    }
    Ok(Reply::v0(&json!({"files": results})))
}

impl<'a> NewFile<'a> {
    fn parse(file: &'a Value) -> Result<NewFile<'a>, String> {
        let data = file["data"].as_str().ok_or("missing 'data'")?;
        let target = writable_target(file)?;
        let bytes = if target.is_binary() {
            BASE64_STANDARD.decode(data.trim()).map_err(|_| "'data' is not valid base64")?
        } else {
            data.as_bytes().to_vec()
        };
        Ok(NewFile { target, bytes, overwrite: requested_overwrite(file) })
    }
}

/// The file that `type` selects, and `name` for one of booth.
fn writable_target(file: &Value) -> Result<Target<'_>, String> {
    match file["type"].as_str().unwrap_or_default() {
        "corosync_authkey" => Ok(Target::CorosyncAuthkey),
        "pcmk_remote_authkey" => Ok(Target::PacemakerAuthkey),
        "corosync_conf" => Ok(Target::CorosyncConf),
        "pcs_settings_conf" => Ok(Target::Settings),
        "pcs_disaster_recovery_conf" => Ok(Target::DisasterRecovery),
        kind @ ("booth_config" | "booth_authfile") => {
            let name = file["name"].as_str().unwrap_or_default();
            crate::local::booth::check_name(name).map_err(|error| error.to_string())?;
            Ok(Target::Booth { name, is_key: kind == "booth_authfile" })
        }
        other => Err(format!("unsupported 'type' {other}")),
    }
}

/// Evaluates `rewrite_existing`, for which everything but `false`, `null` and an empty string is true, and `if_newer`.
fn requested_overwrite(file: &Value) -> Overwrite {
    let rewrite = match &file["rewrite_existing"] {
        Value::Bool(flag) => *flag,
        Value::Null => false,
        other => other.as_str() != Some(""),
    };
    if !rewrite {
        Overwrite::Nothing
    } else if file["if_newer"].as_bool() == Some(true) {
        Overwrite::Older
    } else {
        Overwrite::Anything
    }
}

/// Removes the files of the request, and returns the result of each. All are checked before the first is removed.
pub async fn remove_file(call: Call) -> Result<Reply, Reply> {
    let requested = files_by_label(&call)?;
    let mut checked = Vec::new();
    for (label, file) in &requested {
        checked.push((label, removable_target(file).map_err(|problem| invalid_file(label, &problem))?));
    }
    let mut results = Map::new();
    for (label, target) in checked {
        if target == Target::Settings {
            crate::auth::permissions::forget(&call.app.paths);
        }
        let (code, message) = match files::remove(&target.path(&call.app)) {
            Ok(true) => ("deleted", String::new()),
            Ok(false) => ("not_found", String::new()),
            Err(error) => ("unexpected", error.to_string()),
        };
        results.insert(label.clone(), json!({"code": code, "message": message}));
    }
    Ok(Reply::v0(&json!({"files": results})))
}

fn removable_target(file: &Value) -> Result<Target<'static>, String> {
    match file["type"].as_str().unwrap_or_default() {
        "pcsd_settings" => Ok(Target::Settings),
        "pcmk_remote_authkey" => Ok(Target::PacemakerAuthkey),
        "pcs_disaster_recovery_conf" => Ok(Target::DisasterRecovery),
        other => Err(format!("unsupported 'type' {other}")),
    }
}

/// Parses `data_json`, an object with one member for each file. The client chooses their names.
fn files_by_label(call: &Call) -> Result<Map<String, Value>, Reply> {
    match call.form().json("data_json")? {
        Value::Object(by_label) => Ok(by_label),
        _ => Err(Reply::refused("Invalid input data format: it is not a hash")),
    }
}

fn invalid_file(label: &str, problem: &str) -> Reply {
    Reply::refused(format!("Invalid input data format: file (key: {label}): {problem}"))
}

pub async fn get_corosync_conf(call: Call) -> Reply {
    match crate::local::corosync::text(&call.app.paths) {
        Ok(Some(text)) => Reply::text(text),
        _ => Reply::refused("Unable to read corosync.conf"),
    }
}

/// Replaces corosync.conf. `if_newer` requires a higher `config_version`, and `by_hand` marks a manually edited file.
pub async fn set_corosync_conf(call: Call) -> Reply {
    let form = call.form();
    let Some(text) = form.get("corosync_conf").filter(|text| !text.trim().is_empty()) else {
        return Reply::refused("Failed");
    };
    // Only Rhapsody sends `if_newer`. pcs's clients expect exactly "Failed" as the error.
    let if_newer = form.get("if_newer").is_some();
    let generated_text = form.get("by_hand").is_none().then_some(text);
    let result = node_files::replace_corosync_conf(&call.app, text, if_newer)
        .and_then(|()| node_files::record_changed_conf(&call.app, generated_text));
    match result {
        Ok(()) => Reply::text("Succeeded"),
        Err(error) => {
            tracing::error!("corosync.conf is not replaced: {error:#}");
            Reply::refused(if if_newer { format!("{error:#}") } else { "Failed".to_owned() })
        }
    }
}

/// Replaces pcsd's TLS certificate and key.
pub async fn set_certs(call: Call) -> Reply {
    let form = call.form();
    let (Some(certificate), Some(key)) = (form.get("ssl_cert"), form.get("ssl_key")) else {
        return Reply::refused("Invalid certificate and/or key");
    };
    match call.app.tls.replace(certificate.as_bytes(), key.as_bytes()) {
        Ok(()) => Reply::text("success"),
        Err(error) => Reply::refused(format!("Invalid certificate and/or key: {error:#}")),
    }
}

/// Restores a backup. As in pcs, an error is returned as text with status 200.
pub async fn config_restore(call: Call) -> Reply {
    let Some(tarball) = call.form_bytes("tarball") else {
        return Reply::text("No backup file provided");
    };
    // Our own restore has decided about DRBD's bars and the agents' records. pcs sends the backup as it is.
    let restored = if call.form_bytes("as_is").is_some() {
        Backup::parse(&tarball).and_then(|backup| backup.restore(&call.app, Scope::Cluster))
    } else {
        let ctx = super::v0_command::context(&call);
        restore_here(&ctx, tarball, Scope::Cluster, &Default::default()).await
    };
    match restored {
        Ok(()) => Reply::text("Succeeded"),
        Err(error) => Reply::text(format!("unable to restore the cluster: {error:#}")),
    }
}
