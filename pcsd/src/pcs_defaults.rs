//! The port and addresses that pcs's pcsd was given in `/etc/default/pcsd` or `/etc/sysconfig/pcsd`. They still
//! apply after a takeover, so that a daemon that was bound to one network does not open up to all.

use anyhow::Context;
use rhapsody_host::Paths;
use rhapsody_text::input::{self, Kind};
use std::net::{IpAddr, Ipv6Addr, ToSocketAddrs};

#[derive(Debug, Default, PartialEq)]
pub struct PcsDefaults {
    /// `PCSD_PORT`.
    port: Option<String>,
    /// `PCSD_BIND_ADDR`: addresses or host names, separated by commas.
    addresses: Option<String>,
}

impl PcsDefaults {
    pub fn load(paths: &Paths) -> anyhow::Result<PcsDefaults> {
        let mut defaults = PcsDefaults::default();
        for path in paths.pcsd_defaults() {
            let text = input::optional_file(&path, Kind::Settings)
                .with_context(|| format!("cannot read {}", path.display()))?;
            for line in text.unwrap_or_default().lines() {
                let Some((name, value)) = line.split_once('=') else { continue };
                let value = value.trim().trim_matches(['"', '\'']);
                let value = (!value.is_empty()).then(|| value.to_owned());
                match name.trim() {
                    "PCSD_PORT" => defaults.port = value,
                    "PCSD_BIND_ADDR" => defaults.addresses = value,
                    name @ ("PCSD_SSL_CIPHERS" | "PCSD_SSL_OPTIONS") => tracing::warn!(
                        "{name} in {} is ignored: only TLS 1.2 and 1.3 with AEAD ciphers are offered",
                        path.display()
                    ),
                    _ => {}
                }
            }
        }
        Ok(defaults)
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
