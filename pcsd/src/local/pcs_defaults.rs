//! What pcs's pcsd was given in `/etc/default/pcsd`, `/etc/sysconfig/pcsd` or a drop-in for its unit. Its port and its
//! limits still apply after a takeover, so that a daemon that was bound to one network does not open up to all.

use super::site::clients::{self, Clients};
use super::site::{self, read};
use anyhow::Context;
use rhapsody_agents_run::environment_file;
use rhapsody_engine::unit_files;
use rhapsody_host::{Paths, system};
use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr, ToSocketAddrs};
use std::path::Path;

#[derive(Debug, Default)]
pub struct PcsDefaults {
    pub variables: BTreeMap<String, Variable>,
    /// The limits that wait for [`site::LIMITS_APPLY`].
    pub held_back: BTreeMap<String, Variable>,
    pub clients: Clients,
    limits_apply: bool,
}

#[derive(Debug)]
pub struct Variable {
    pub value: String,
    pub file: String,
}

impl PcsDefaults {
    /// As in systemd, files override `Environment=`, and an empty setting resets the earlier ones.
    pub fn load(paths: &Paths) -> anyhow::Result<PcsDefaults> {
        let limits_apply = paths.at(site::LIMITS_APPLY).exists();
        let mut defaults = PcsDefaults { limits_apply, ..PcsDefaults::default() };
        let mut files = site::variable_files("pcsd").map(|file| (file, true)).to_vec();
        for drop_in in unit_files::drop_ins(paths, "pcsd") {
            let text = if paths.at(&drop_in).is_file() { read(paths, &drop_in)? } else { continue };
            let was_read = [system::ADMIN_UNITS, system::RUNTIME_UNITS]
                .iter()
                .any(|it| Path::new(&drop_in).starts_with(it));
            for setting in unit_files::parse(&text).iter().filter(|setting| setting.section == "[Service]") {
                match (setting.key, setting.value.as_str()) {
                    ("Environment", "") => {
                        defaults.variables.clear();
                        defaults.held_back.clear();
                    }
                    ("Environment", words) => {
                        for word in shlex::Shlex::new(words) {
                            let Some((name, value)) = word.split_once('=') else { continue };
                            defaults.assign(name, value, &drop_in, was_read);
                        }
                    }
                    ("EnvironmentFile", "") => files.clear(),
                    ("EnvironmentFile", file) => {
                        files.push((file.trim_start_matches('-').to_owned(), was_read))
                    }
                    (clients::ALLOW | clients::DENY, value) if limits_apply => {
                        defaults.clients.set(setting.key, value)
                    }
                    _ => {}
                }
            }
        }
        for (file, was_read) in files {
            let text = read(paths, &file)?;
            for (name, value) in environment_file::parse(&text) {
                let was_read = was_read && (value.is_empty() || has_plain_line(&text, &name));
                defaults.assign(&name, &value, &file, was_read);
            }
        }
        Ok(defaults)
    }

    /// `was_read` says whether 0.6.0 has found this assignment too.
    fn assign(&mut self, name: &str, value: &str, file: &str, was_read: bool) {
        let is_new_limit =
            name == "PCSD_DISABLE_GUI" || (!was_read && ["PCSD_PORT", "PCSD_BIND_ADDR"].contains(&name));
        self.held_back.remove(name);
        let variables =
            if is_new_limit && !self.limits_apply { &mut self.held_back } else { &mut self.variables };
        variables
            .insert(name.to_owned(), Variable { value: unquoted(value).to_owned(), file: file.to_owned() });
    }

    fn get(&self, name: &str) -> Option<&str> {
        self.variables.get(name).map(|variable| variable.value.as_str()).filter(|value| !value.is_empty())
    }

    pub fn disables_console(&self) -> bool {
        self.get("PCSD_DISABLE_GUI").is_some_and(|value| value.eq_ignore_ascii_case("true"))
    }

    pub fn port(&self) -> anyhow::Result<Option<u16>> {
        let parse = |text: &str| {
            let port = text.parse().ok().filter(|port| *port > 0);
            port.with_context(|| format!("PCSD_PORT '{text}' is not a port from 1 to 65535"))
        };
        self.get("PCSD_PORT").map(parse).transpose()
    }

    fn address_names(&self) -> impl Iterator<Item = &str> {
        let names = self.get("PCSD_BIND_ADDR").unwrap_or_default().split(',').map(str::trim);
        names.filter(|name| !name.is_empty())
    }

    /// Whether each one is an address, or could be the name of a host. Nothing is looked up.
    pub fn has_well_formed_addresses(&self) -> bool {
        self.address_names().all(|name| {
            let is_name = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
                && name.contains(|c: char| c.is_ascii_alphabetic());
            let without_zone = name.split_once('%').map_or(name, |(address, _)| address);
            is_name || without_zone.parse::<IpAddr>().is_ok()
        })
    }

    /// Returns the addresses to listen on. An empty list means all.
    pub fn addresses(&self) -> anyhow::Result<Vec<IpAddr>> {
        let mut addresses = Vec::new();
        for name in self.address_names() {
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

fn unquoted(value: &str) -> &str {
    value.trim().trim_matches(['"', '\''])
}

/// Whether a line has both the bare name and the start of its value.
fn has_plain_line(text: &str, name: &str) -> bool {
    let mut assignments = text.lines().filter_map(|line| line.split_once('='));
    assignments.any(|(left, value)| left.trim() == name && !unquoted(value).is_empty())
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
