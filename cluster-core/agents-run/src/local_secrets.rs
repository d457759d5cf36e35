//! Parameters whose value in the CIB is `lrm://`. Pacemaker's `cibsecret` keeps the real value in a file on each
//! node, and that is what the agent must get.

use crate::programs::plain_name;
use rhapsody_cib::digest::md5_hex;
use rhapsody_host::state::{Damage, StateFile};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

/// The value in the CIB that stands for a local secret.
pub const PLACEHOLDER: &str = "lrm://";
/// Turns the name of a secret's file into that of the file with its MD5 checksum.
pub const CHECKSUM_SUFFIX: &str = ".sign";
const CHECKSUM_CHARS: usize = 32;

/// Replaces each placeholder with its value. Parameters whose file is missing or damaged are removed, and the error names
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
    listing.into_iter().flatten().filter_map(|entry| line_if_intact(&entry.ok()?.path()))
}

/// The directory with a resource's secrets. The instances of a clone, such as `db:1`, share their secrets.
fn resource_directory(directory: &Path, resource: &str) -> Option<PathBuf> {
    let primitive = resource.split_once(':').map_or(resource, |(primitive, _instance)| primitive);
    Some(directory.join(plain_name(primitive)?))
}

fn read_parameter(directory: &Path, resource: &str, name: &str) -> Result<String, String> {
    let file = file_of(directory, resource, name).ok_or("its name is not a valid file name")?;
    let secret = read_checked(&file).into_result().map_err(|damage| damage.to_string())?;
    secret.ok_or_else(|| format!("{} does not exist", file.display()))
}

fn file_of(directory: &Path, resource: &str, name: &str) -> Option<PathBuf> {
    Some(resource_directory(directory, resource)?.join(plain_name(name)?))
}

/// Whether the file of a parameter exists, and cannot be used.
pub fn is_damaged(directory: &Path, resource: &str, name: &str) -> bool {
    file_of(directory, resource, name).is_some_and(|file| read_checked(&file).damage().is_some())
}

/// Reads a secret, which must match its checksum. A checksum that is itself damaged or missing proves nothing, and must
/// not stop a service.
fn read_checked(file: &Path) -> StateFile<String> {
    let mut checksum_file = file.as_os_str().to_owned();
    checksum_file.push(CHECKSUM_SUFFIX);
    let is_checksum =
        |text: &String| text.len() == CHECKSUM_CHARS && text.bytes().all(|c| c.is_ascii_hexdigit());
    let read = || {
        read_line(file).and_then(|secret| {
            match line_if_intact(Path::new(&checksum_file)).filter(is_checksum) {
                Some(checksum) if checksum.eq_ignore_ascii_case(&md5_hex(secret.as_bytes())) => Ok(secret),
                Some(_) => Err(Damage::invalid(file, "it does not match its checksum")),
                None if secret.is_empty() => Err(Damage::invalid(file, "it is empty")),
                None => Ok(secret),
            }
        })
    };
    match read() {
        // pcsd may have replaced both files between the two reads.
        StateFile::Damaged(_) => read(),
        secret => secret,
    }
}

/// Reads the first line of a secret's file or of its checksum's, without trailing white space.
pub fn read_line(file: &Path) -> StateFile<String> {
    StateFile::read(file, |bytes| {
        let text = str::from_utf8(bytes).map_err(|_| "it is not text")?;
        Ok(text.lines().next().unwrap_or_default().trim_end().to_owned())
    })
}

fn line_if_intact(file: &Path) -> Option<String> {
    read_line(file).into_result().ok()?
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
    fn a_damaged_value_is_withheld_but_a_damaged_checksum_stops_nothing() {
        let directory = secrets();
        let checksum = md5_hex(b"tiger");
        for (value, checksum, is_given) in [
            ("tiger\n", checksum.as_str(), true),
            ("tiger\n", &checksum[..16], true),
            ("tig", checksum.as_str(), false),
            ("", checksum.as_str(), false),
            ("", "", false),
        ] {
            fs::write(directory.path().join("db/password"), value).unwrap();
            fs::write(directory.path().join("db/password.sign"), checksum).unwrap();
            let mut params = placeholder_for("password");
            assert_eq!(resolve(directory.path(), "db", &mut params).is_ok(), is_given, "{value} {checksum}");
            assert_eq!(params.contains_key("password"), is_given);
        }
    }

    #[test]
    fn the_secrets_of_a_resource_are_listed() {
        let directory = secrets();
        assert_eq!(values(directory.path(), "db").collect::<Vec<_>>(), ["tiger"]);
    }
}
