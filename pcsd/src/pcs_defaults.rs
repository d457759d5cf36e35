//! The port and addresses that pcs's pcsd was given in `/etc/default/pcsd`, `/etc/sysconfig/pcsd` or a drop-in for its
//! unit. They still apply after a takeover, so that a daemon that was bound to one network does not open up to all.

use anyhow::Context;
use rhapsody_engine::unit_files;
use rhapsody_host::Paths;
use rhapsody_text::input::{self, Kind};
use std::net::{IpAddr, Ipv6Addr, ToSocketAddrs};
use std::path::Path;

#[derive(Debug, Default, PartialEq)]
pub struct PcsDefaults {
    /// `PCSD_PORT`.
    port: Option<String>,
    /// `PCSD_BIND_ADDR`: addresses or host names, separated by commas.
    addresses: Option<String>,
}

impl PcsDefaults {
    /// As in systemd, files override `Environment=`, and an empty setting resets the earlier ones.
    pub fn load(paths: &Paths) -> anyhow::Result<PcsDefaults> {
        let mut defaults = PcsDefaults::default();
        let mut files = paths.pcsd_defaults().to_vec();
        for drop_in in unit_files::drop_ins(paths, "pcsd") {
            let path = paths.at(&drop_in);
            // It may be masked by a link to /dev/null.
            let text = if path.is_file() { read(&path)? } else { continue };
            for setting in unit_files::parse(&text).iter().filter(|setting| setting.section == "[Service]") {
                match (setting.key, setting.value.as_str()) {
                    ("Environment", "") => defaults = PcsDefaults::default(),
                    ("Environment", words) => {
                        shlex::Shlex::new(words).for_each(|word| defaults.assign(&word, &path))
                    }
                    ("EnvironmentFile", "") => files.clear(),
                    ("EnvironmentFile", file) => files.push(paths.at(file.trim_start_matches('-'))),
                    _ => {}
                }
            }
        }
        for path in files {
            read(&path)?.lines().for_each(|line| defaults.assign(line, &path));
        }
        Ok(defaults)
    }

    /// Applies a `NAME=value` from the file `source`.
    fn assign(&mut self, assignment: &str, source: &Path) {
        let Some((name, value)) = assignment.split_once('=') else { return };
        let value = value.trim().trim_matches(['"', '\'']);
        let value = (!value.is_empty()).then(|| value.to_owned());
        match name.trim() {
            "PCSD_PORT" => self.port = value,
            "PCSD_BIND_ADDR" => self.addresses = value,
            name @ ("PCSD_SSL_CIPHERS" | "PCSD_SSL_OPTIONS") => tracing::warn!(
                "{name} in {} is ignored: only TLS 1.2 and 1.3 with AEAD ciphers are offered",
                source.display()
            ),
            _ => {}
        }
    }

    pub fn port(&self) -> anyhow::Result<Option<u16>> {
        let parse = |text: &String| {
            let port = text.parse().ok().filter(|port| *port > 0);
            port.with_context(|| format!("PCSD_PORT '{text}' is not a port from 1 to 65535"))
        };
        self.port.as_ref().map(parse).transpose()
    }

    /// Returns the addresses to listen on. An empty list means all.
    pub fn addresses(&self) -> anyhow::Result<Vec<IpAddr>> {
        let mut addresses = Vec::new();
        let names = self.addresses.iter().flat_map(|list| list.split(',')).map(str::trim);
        for name in names.filter(|name| !name.is_empty()) {
            let resolved = (name, 0).to_socket_addrs();
            let resolved = resolved.with_context(|| format!("PCSD_BIND_ADDR '{name}' is not an address"))?;
            addresses.extend(resolved.map(|address| address.ip()));
        }
        addresses.sort();
        addresses.dedup();
        // The file's example uses `::` for all addresses. pcsd's IPv6 socket alone would leave out IPv4.
        if addresses.contains(&Ipv6Addr::UNSPECIFIED.into()) {
            addresses.clear();
        }
        Ok(addresses)
    }
}

/// A missing file counts as empty.
fn read(path: &Path) -> anyhow::Result<String> {
    let text = input::optional_file(path, Kind::Settings);
    Ok(text.with_context(|| format!("cannot read {}", path.display()))?.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn drop_ins_apply_in_the_order_of_systemd() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        let add = |path: &str, text: &str| {
            rhapsody_host::files::write_volatile(&paths.at(path), text.as_bytes(), 0o644).unwrap();
            let defaults = PcsDefaults::load(&paths).unwrap();
            format!("{:?} {:?}", defaults.addresses().unwrap(), defaults.port().unwrap())
        };
        let directory = "/etc/systemd/system/pcsd.service.d";
        let drop_in = |name: &str, line: &str| {
            add(&format!("{directory}/{name}.conf"), &format!("[Service]\n{line}\n"))
        };
        let both = r#"Environment="PCSD_BIND_ADDR=192.0.2.1, ::1" PCSD_PORT=3000"#;
        assert_eq!(drop_in("b", both), "[192.0.2.1, ::1] Some(3000)");
        std::os::unix::fs::symlink("/dev/null", paths.at(directory).join("masked.conf")).unwrap();
        assert_eq!(drop_in("a", "Environment=PCSD_PORT=1"), "[192.0.2.1, ::1] Some(3000)");
        assert_eq!(add("/etc/sysconfig/pcsd", "PCSD_PORT=2"), "[192.0.2.1, ::1] Some(2)");
        assert_eq!(drop_in("c", "Environment=\nEnvironmentFile=-/etc/site"), "[] Some(2)");
        assert_eq!(add("/etc/site", "PCSD_PORT=4"), "[] Some(4)");
        assert_eq!(drop_in("d", "EnvironmentFile="), "[] None");
    }
}
