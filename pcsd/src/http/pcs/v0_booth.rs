//! v0: booth's files, from and to other hosts.

use super::v0_command::required_json;
use crate::booth::{self, Instance};
use crate::http::{Call, Reply};
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_host::files::read_optional;
use rhapsody_ops::booth::DEFAULT_NAME;
use serde_json::json;

pub async fn get_config(call: Call) -> Reply {
    let form = call.form();
    let name = form.get("name").filter(|name| !name.is_empty()).unwrap_or(DEFAULT_NAME);
    match booth::read(&call.app.paths, name) {
        Ok(Some(instance)) => Reply::v0(&json!(instance)),
        Ok(None) => Reply::refused("Config doesn't exist"),
        Err(error) => Reply::refused(format!("Unable to read booth configuration: {error:#}")),
    }
}

pub async fn set_config(call: Call) -> Reply {
    let data = match call.form().json("data_json") {
        Ok(data) => data,
        Err(reply) => return reply,
    };
    let Ok(instance) = serde_json::from_value::<Instance>(data) else {
        return Reply::refused("Invalid input data format");
    };
    match booth::write(&call.app.paths, &instance) {
        Ok(()) => Reply::text("Booth configuration saved."),
        Err(error) => Reply::refused(format!("Unable to save booth configuration: {error:#}")),
    }
}

#[derive(serde::Deserialize)]
struct NewFile {
    name: String,
    data: String,
    #[serde(default)]
    is_authfile: bool,
}

/// Saves the files on a new node. Without `rewrite_existing`, nothing is written if any exists with other content.
pub async fn save_files(call: Call) -> Result<Reply, Reply> {
    let paths = &call.app.paths;
    let (mut files, mut existing) = (Vec::new(), Vec::new());
    for NewFile { name, data, is_authfile } in required_json::<Vec<_>>(&call, "data_json")? {
        booth::check_name(&name).map_err(|error| Reply::refused(error.to_string()))?;
        let bytes = if is_authfile { BASE64_STANDARD.decode(data.trim()) } else { Ok(data.into_bytes()) };
        let bytes = bytes.map_err(|_| Reply::refused(format!("'{name}' is not valid base64")))?;
        if !read_optional(&paths.booth().join(&name)).is_ok_and(|old| old.is_none_or(|old| old == bytes)) {
            existing.push(name.clone());
        }
        files.push((name, bytes, if is_authfile { 0o600 } else { 0o644 }));
    }
    let (mut saved, mut failed) = (Vec::new(), json!({}));
    if existing.is_empty() || call.form().get("rewrite_existing").is_some() {
        for (name, bytes, mode) in files {
            match booth::put(paths, &name, &bytes, mode) {
                Ok(()) => saved.push(name),
                Err(error) => failed[name] = json!(format!("{error:#}")),
            }
        }
    }
    Ok(Reply::v0(&json!({"existing": existing, "saved": saved, "failed": failed})))
}
