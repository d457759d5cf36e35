//! v0: booth's files, from and to other hosts.

use super::v0_command::required_json;
use crate::http::{Call, Reply};
use crate::local::booth::{self, Instance};
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_host::Paths;
use rhapsody_host::files::read_optional;
use rhapsody_ops::booth::DEFAULT_NAME;
use serde_json::json;

/// Returns the configuration and the key of the instance `name`.
pub async fn get_config(call: Call) -> Reply {
    let form = call.form();
    let name = form.get("name").filter(|name| !name.is_empty()).unwrap_or(DEFAULT_NAME);
    match booth::read(&call.app.paths, name) {
        Ok(Some(instance)) => Reply::v0(&json!(instance)),
        Ok(None) => Reply::refused("Config doesn't exist"),
        Err(error) => Reply::refused(format!("Unable to read booth configuration: {error:#}")),
    }
}

/// Writes the configuration and the key of an instance.
pub async fn set_config(call: Call) -> Result<Reply, Reply> {
    let instance: Instance = serde_json::from_value(call.form().json("data_json")?)
        .map_err(|_| Reply::refused("Invalid input data format"))?;
    booth::write(&call.app.paths, &instance)
        .map_err(|error| Reply::refused(format!("Unable to save booth configuration: {error:#}")))?;
    Ok(Reply::text("Booth configuration saved."))
}

/// A file in a request to [`save_files`].
#[derive(serde::Deserialize)]
struct NewFile {
    name: String,
    /// The text of a configuration, or a key in base64.
    data: String,
    #[serde(default)]
    is_authfile: bool,
}

/// A [`NewFile`] that is validated and decoded.
struct DecodedFile {
    name: String,
    bytes: Vec<u8>,
    mode: u32,
}

impl NewFile {
    fn decode(self) -> Result<DecodedFile, Reply> {
        let NewFile { name, data, is_authfile } = self;
        booth::check_name(&name).map_err(|error| Reply::refused(error.to_string()))?;
        if !is_authfile {
            return Ok(DecodedFile { name, bytes: data.into_bytes(), mode: 0o644 });
        }
        match BASE64_STANDARD.decode(data.trim()) {
            Ok(bytes) => Ok(DecodedFile { name, bytes, mode: 0o600 }),
            Err(_) => Err(Reply::refused(format!("'{name}' is not valid base64"))),
        }
    }
}

impl DecodedFile {
    /// Whether a file of this name exists with other content, or cannot be read.
    fn conflicts(&self, paths: &Paths) -> bool {
        match read_optional(&paths.booth().join(&self.name)) {
            Ok(current) => current.is_some_and(|bytes| bytes != self.bytes),
            Err(_) => true,
        }
    }
}

/// Saves the files on a new node. Without `rewrite_existing`, nothing is written if any exists with other content.
pub async fn save_files(call: Call) -> Result<Reply, Reply> {
    let paths = &call.app.paths;
    let requested: Vec<NewFile> = required_json(&call, "data_json")?;
    let files = requested.into_iter().map(NewFile::decode).collect::<Result<Vec<_>, _>>()?;
    let existing: Vec<String> =
        files.iter().filter(|file| file.conflicts(paths)).map(|file| file.name.clone()).collect();

    let mut saved = Vec::new();
    let mut failed = json!({});
    if existing.is_empty() || call.form().get("rewrite_existing").is_some() {
        for DecodedFile { name, bytes, mode } in files {
            match booth::put(paths, &name, &bytes, mode) {
                Ok(()) => saved.push(name),
                Err(error) => failed[name] = json!(format!("{error:#}")),
            }
        }
    }
    Ok(Reply::v0(&json!({"existing": existing, "saved": saved, "failed": failed})))
}
