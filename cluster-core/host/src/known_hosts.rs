//! `known-hosts`: the addresses, tokens and certificate pins of authenticated hosts, in pcs's format.
//!
//! `cert_sha256` is an extension that pcs ignores. An entry from pcs has none until the first connection shows the
//! certificate.

use crate::files;
use crate::state::{Damage, StateFile};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use std::io::{Error, ErrorKind, Result};
use std::path::Path;

/// The default port of pcsd.
pub const DEFAULT_PORT: u16 = 2224;
/// The limit of hosts in a file, which may come from the network. It is far above the size of any cluster.
pub const HOSTS_MAX: usize = 1024;
/// The version of pcs's file format.
const FORMAT_VERSION: u32 = 1;

/// An address at which a host's pcsd listens.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Destination {
    /// A host name or IP address. If it is empty, the name of the host is used.
    #[serde(default)]
    pub addr: String,
    #[serde(default = "default_port")]
    pub port: u16,
}

fn default_port() -> u16 {
    DEFAULT_PORT
}

/// The addresses and credentials of one authenticated host.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Host {
    /// The addresses to try, in order.
    #[serde(default)]
    pub dest_list: Vec<Destination>,
    /// The secret that authenticates requests to this host.
    #[serde(default)]
    pub token: String,
    /// The pin of the host's certificate: the SHA-256 of its DER encoding, in hex. `host auth` records it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cert_sha256: Option<String>,
}

/// Omits the token, so that it cannot reach a log.
impl std::fmt::Debug for Host {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Host")
            .field("dest_list", &self.dest_list)
            .field("cert_sha256", &self.cert_sha256)
            .finish_non_exhaustive()
    }
}

impl Host {
    /// The addresses to try, in order. A missing address defaults to the host's name.
    pub fn destinations(&self, name: &str) -> Vec<Destination> {
        if self.dest_list.is_empty() {
            return vec![Destination { addr: name.to_owned(), port: DEFAULT_PORT }];
        }
        let with_address = |destination: &Destination| {
            let mut destination = destination.clone();
            if destination.addr.is_empty() {
                destination.addr = name.to_owned();
            }
            destination
        };
        self.dest_list.iter().map(with_address).collect()
    }
}

/// The content of a `known-hosts` file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct HostsFile {
    pub format_version: u32,
    /// A counter that each change increases.
    #[serde(default)]
    pub data_version: u64,
    /// The hosts by name.
    #[serde(default)]
    pub known_hosts: BTreeMap<String, Host>,
    /// Unknown fields from later versions, which are preserved.
    #[serde(flatten)]
    unknown_fields: Map<String, Value>,
}

impl Default for HostsFile {
    fn default() -> Self {
        HostsFile {
            format_version: FORMAT_VERSION,
            data_version: 0,
            known_hosts: BTreeMap::new(),
            unknown_fields: Map::new(),
        }
    }
}

impl HostsFile {
    /// Returns an empty list if the file does not exist. Fails with `InvalidData` for a malformed file, and with
    /// `Unsupported` for a newer format.
    pub fn read(path: &Path) -> Result<HostsFile> {
        match files::read_optional(path)? {
            Some(bytes) => HostsFile::parse(&String::from_utf8_lossy(&bytes)),
            None => Ok(HostsFile::default()),
        }
    }

    /// Parses the text of a file, with the same errors as [`HostsFile::read`].
    pub fn parse(text: &str) -> Result<HostsFile> {
        crate::format::check_json(text.as_bytes(), FORMAT_VERSION)?;
        let file: HostsFile = serde_json::from_str(text)?;
        file.checked().map_err(|reason| Error::new(ErrorKind::InvalidData, reason))
    }

    /// Reads the file as a state file.
    pub fn load(path: &Path) -> StateFile<HostsFile> {
        StateFile::read_json(path, FORMAT_VERSION)
            .and_then(|file: HostsFile| file.checked().map_err(|reason| Damage::invalid(path, reason)))
    }

    fn checked(self) -> std::result::Result<HostsFile, String> {
        if self.format_version != FORMAT_VERSION {
            return Err(format!("format_version {} is not known", self.format_version));
        }
        if self.known_hosts.len() > HOSTS_MAX {
            return Err(format!("more than {HOSTS_MAX} hosts"));
        }
        Ok(self)
    }

    /// The fields that pcs's format does not have.
    pub fn extensions(&self) -> &Map<String, Value> {
        &self.unknown_fields
    }

    pub fn extensions_mut(&mut self) -> &mut Map<String, Value> {
        &mut self.unknown_fields
    }

    /// Writes the file, readable only by its owner.
    pub fn write(&self, path: &Path) -> Result<()> {
        files::write_whole(path, self.text().as_bytes(), 0o600)
    }

    /// The file as JSON, including the tokens.
    pub fn text(&self) -> String {
        // Strings, numbers and maps with string keys always encode.
        serde_json::to_string_pretty(self).unwrap_or_default()
    }

    /// Finds a host by name, or else by address (`192.0.2.1`, `192.0.2.1:2224`).
    pub fn find(&self, name: &str) -> Option<&Host> {
        let matches_name = |destination: &Destination| {
            destination.addr == name || format!("{}:{}", destination.addr, destination.port) == name
        };
        let has_address = |host: &&Host| host.dest_list.iter().any(matches_name);
        self.known_hosts.get(name).or_else(|| self.known_hosts.values().find(has_address))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    const FROM_PCS: &str = r#"{"format_version": 1, "data_version": 3, "known_hosts": {
        "n1": {"dest_list": [{"addr": "10.0.0.1", "port": 2224}], "token": "secret-token"},
        "n2": {"dest_list": [{"addr": ""}], "token": "t"},
        "n3": {"token": "t"}}}"#;

    #[test]
    fn a_missing_address_or_port_gets_its_default() {
        let file = HostsFile::parse(FROM_PCS).unwrap();
        assert_eq!(file.known_hosts["n1"].destinations("n1")[0].addr, "10.0.0.1");
        assert_eq!(file.known_hosts["n2"].destinations("n2")[0].addr, "n2");
        assert_eq!(file.known_hosts["n3"].destinations("n3")[0].port, 2224);
    }

    #[test]
    fn debug_output_has_no_token() {
        let file = HostsFile::parse(FROM_PCS).unwrap();
        assert!(!format!("{file:?}").contains("secret-token"));
    }

    #[test]
    fn a_host_is_found_by_name_or_address() {
        let file = HostsFile::parse(FROM_PCS).unwrap();
        for name in ["n1", "10.0.0.1:2224", "10.0.0.1"] {
            assert_eq!(file.find(name), Some(&file.known_hosts["n1"]), "{name}");
        }
        assert_eq!(file.find("n4"), None);
    }

    #[test]
    fn a_new_file_is_private_and_is_read_back() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("pcsd/known-hosts");
        let mut file = HostsFile::read(&path).unwrap();
        let host = Host {
            dest_list: vec![Destination { addr: "10.0.0.1".into(), port: 2224 }],
            token: "t".into(),
            cert_sha256: Some("ab".into()),
        };
        file.known_hosts.insert("n1".into(), host);
        file.write(&path).unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(HostsFile::read(&path).unwrap(), file);
    }

    #[test]
    fn a_newer_format_is_distinguished_from_a_damaged_file() {
        let newer = r#"{"format_version": 2, "data_version": 3, "known_hosts": {}}"#;
        assert_eq!(HostsFile::parse(newer).unwrap_err().kind(), ErrorKind::Unsupported);
        assert_eq!(HostsFile::parse("garbage").unwrap_err().kind(), ErrorKind::InvalidData);
    }
}
