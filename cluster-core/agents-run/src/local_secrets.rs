//! Parameters whose value in the CIB is `lrm://`. Pacemaker's `cibsecret` keeps the real value in a file on each
//! node, and that is what the agent must get.

use crate::installed::plain_name;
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
        let file = resource_directory(directory, resource)
            .zip(plain_name(name))
            .map(|(secrets, name)| secrets.join(name));
        let secret =
            file.ok_or_else(|| "its name is not that of a file".to_owned()).and_then(|file| read(&file));
        match secret {
            Ok(secret) => *value = secret,
            Err(reason) => {
                result = Err(format!(
                    "parameter '{name}' is a secret ({PLACEHOLDER}) that this node lacks: {reason}"
                ));
                return false;
            }
        }
        true
    });
    result
}

/// All secrets of a resource, to be hidden in what its agent prints.
pub fn values(directory: &Path, resource: &str) -> impl Iterator<Item = String> + use<> {
    let files = resource_directory(directory, resource).and_then(|secrets| fs::read_dir(secrets).ok());
    files.into_iter().flatten().flatten().filter_map(|file| read(&file.path()).ok())
}

/// The directory with a resource's secrets. The instances of a clone share their secrets.
fn resource_directory(directory: &Path, resource: &str) -> Option<PathBuf> {
    Some(directory.join(plain_name(resource.split(':').next()?)?))
}

fn read(file: &Path) -> Result<String, String> {
    let text = fs::read_to_string(file).map_err(|error| format!("{}: {error}", file.display()))?;
    Ok(text.lines().next().unwrap_or_default().trim_end().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_placeholder_is_replaced_or_reported() {
        let temp = tempfile::tempdir().unwrap();
        let root = temp.path();
        fs::create_dir_all(root.join("db")).unwrap();
        fs::write(root.join("db/password"), "tiger\n").unwrap();
        let resolved = |name: &str| {
            let mut params = BTreeMap::from([(name.to_owned(), PLACEHOLDER.to_owned())]);
            (resolve(root, "db:1", &mut params), params.into_values().collect::<Vec<_>>())
        };
        assert_eq!(resolved("password"), (Ok(()), vec!["tiger".to_owned()]));
        for name in ["key", "../db/password"] {
            let (result, left) = resolved(name);
            assert!(result.unwrap_err().contains(name) && left.is_empty());
        }
        assert_eq!(values(root, "db").collect::<Vec<_>>(), ["tiger"]);
    }
}
