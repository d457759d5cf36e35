//! Parameters whose value in the CIB is `lrm://`. Pacemaker's `cibsecret` keeps the real value in a file on each
//! node, and that is what the agent must get.

use crate::programs::plain_name;
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// The value in the CIB that stands for a local secret.
pub const PLACEHOLDER: &str = "lrm://";

/// Replaces each placeholder with its value. Parameters whose file cannot be read are removed, and the error names
/// one of them.
pub fn resolve(
    directory: &Path,
    resource: &str,
    params: &mut BTreeMap<String, String>,
) -> Result<(), String> {
    let mut result = Ok(());
    params.retain(|name, value| {
        if value != PLACEHOLDER {
            return true;
        }
        match read_parameter(directory, resource, name) {
            Ok(secret) => {
                *value = secret;
                true
            }
            Err(reason) => {
                result = Err(format!(
                    "parameter '{name}' is a secret ({PLACEHOLDER}) that this node lacks: {reason}"
                ));
                false
            }
        }
    });
    result
}

/// All readable secrets of a resource, to be hidden in what its agent prints.
pub fn values(directory: &Path, resource: &str) -> impl Iterator<Item = String> + use<> {
    let listing = resource_directory(directory, resource).and_then(|secrets| fs::read_dir(secrets).ok());
    listing.into_iter().flatten().filter_map(|entry| read_secret(&entry.ok()?.path()).ok())
}

/// The directory with a resource's secrets. The instances of a clone, such as `db:1`, share their secrets.
fn resource_directory(directory: &Path, resource: &str) -> Option<PathBuf> {
    let primitive = resource.split_once(':').map_or(resource, |(primitive, _instance)| primitive);
    Some(directory.join(plain_name(primitive)?))
}

fn read_parameter(directory: &Path, resource: &str, name: &str) -> Result<String, String> {
    match (resource_directory(directory, resource), plain_name(name)) {
        (Some(secrets), Some(file)) => read_secret(&secrets.join(file)),
        _ => Err("its name is not a valid file name".to_owned()),
    }
}

/// The secret is the file's first line, without trailing white space.
fn read_secret(file: &Path) -> Result<String, String> {
    let text = fs::read_to_string(file).map_err(|error| format!("{}: {error}", file.display()))?;
    Ok(text.lines().next().unwrap_or_default().trim_end().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A directory in which the resource `db` has the secret `password`.
    fn secrets() -> tempfile::TempDir {
        let temp = tempfile::tempdir().unwrap();
        fs::create_dir(temp.path().join("db")).unwrap();
        fs::write(temp.path().join("db/password"), "tiger\n").unwrap();
        temp
    }

    fn placeholder_for(name: &str) -> BTreeMap<String, String> {
        BTreeMap::from([(name.to_owned(), PLACEHOLDER.to_owned())])
    }

    #[test]
    fn a_clone_instance_gets_the_secret_of_its_primitive() {
        let mut params = placeholder_for("password");
        assert_eq!(resolve(secrets().path(), "db:1", &mut params), Ok(()));
        assert_eq!(params["password"], "tiger");
    }

    #[test]
    fn an_unavailable_secret_is_removed_and_reported() {
        let directory = secrets();
        for name in ["key", "../db/password"] {
            let mut params = placeholder_for(name);
            let error = resolve(directory.path(), "db:1", &mut params).unwrap_err();
            assert!(error.contains(name), "{error}");
            assert!(params.is_empty());
        }
    }

    #[test]
    fn the_secrets_of_a_resource_are_listed() {
        let directory = secrets();
        assert_eq!(values(directory.path(), "db").collect::<Vec<_>>(), ["tiger"]);
    }
}
