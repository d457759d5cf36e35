//! `/etc/rhapsody/pcsd.toml`: port, addresses, limits. Where it sets no port or addresses, those of
//! [`PcsDefaults`] apply.

use super::pcs_defaults::PcsDefaults;
use super::site::clients::Clients;
use super::site::kept;
use anyhow::{Context, bail};
use rhapsody_host::Paths;
use rhapsody_host::known_hosts::DEFAULT_PORT;
use rhapsody_text::input::{self, Kind};
use serde::Deserialize;
use std::net::IpAddr;

#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Settings {
    pub port: u16,
    /// The addresses to listen on. An empty list means all, IPv4 and IPv6.
    pub addresses: Vec<IpAddr>,
    pub limits: Limits,
    pub setup: Setup,
    pub tokens: Tokens,
    #[serde(skip)]
    pub site: SiteLimits,
}

/// The limits that only [`PcsDefaults`] can set.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct SiteLimits {
    pub clients: Clients,
    pub disables_console: bool,
    /// Why pcsd serves only its local socket.
    pub local_only: Option<String>,
}

/// The lifetimes of tokens.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Tokens {
    /// The lifetime of a user's token from the login. 0 means unlimited.
    pub user_hours: u64,
    /// The lifetime of the tokens between hosts, which renew them when half of it has passed.
    pub host_hours: u64,
}

impl Default for Tokens {
    fn default() -> Self {
        Tokens { user_hours: 30 * 24, host_hours: 90 * 24 }
    }
}

/// Defaults of `cluster setup` on this host.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Setup {
    /// Token timeout of a new cluster when the request names none.
    pub token_ms: u32,
}

impl Default for Setup {
    fn default() -> Self {
        Setup { token_ms: rhapsody_conf::defaults::SETUP_TOKEN_MS as u32 }
    }
}

/// Limits on what clients may consume.
#[derive(Debug, Clone, PartialEq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Limits {
    /// The longest request body of an authenticated user.
    pub body_bytes: usize,
    /// The most concurrent TLS connections. Further ones are closed at once.
    pub connections: usize,
    /// The most concurrent TLS connections from one client address.
    pub connections_per_address: usize,
    /// A client has this long for a TLS handshake, and for the head of each request.
    pub header_seconds: u64,
    /// A client has this long to send a request's body.
    pub body_seconds: u64,
    /// The most tasks of `/api/v2/task/create` that may exist at a time.
    pub tasks: usize,
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            port: DEFAULT_PORT,
            addresses: Vec::new(),
            limits: Limits::default(),
            setup: Setup::default(),
            tokens: Tokens::default(),
            site: SiteLimits::default(),
        }
    }
}

impl Default for Limits {
    fn default() -> Self {
        Limits {
            body_bytes: 8 << 20,
            connections: 512,
            connections_per_address: 128,
            header_seconds: 15,
            body_seconds: 30,
            tasks: 256,
        }
    }
}

impl Settings {
    /// Reads the settings. A missing file counts as empty.
    pub fn load(paths: &Paths) -> anyhow::Result<Settings> {
        let path = paths.pcsd_toml();
        let text = input::optional_file(&path, Kind::Settings)
            .with_context(|| format!("cannot read {}", path.display()))?
            .unwrap_or_default();
        let mut settings =
            Self::parse(&text).with_context(|| format!("bad settings in {}", path.display()))?;
        match settings.add_pcs_defaults(paths, &toml::from_str(&text)?) {
            // Deleting a bad file must give root its commands back, and must not open the port to all.
            Err(error) if kept::has_variables_in_use(paths) => {
                settings.site.local_only = Some(format!("{error:#}"))
            }
            result => result?,
        }
        Ok(settings)
    }

    /// `given` has the settings of pcsd.toml, which take precedence.
    fn add_pcs_defaults(&mut self, paths: &Paths, given: &toml::Table) -> anyhow::Result<()> {
        let defaults = PcsDefaults::load(paths)?;
        let context = "bad settings in /etc/default/pcsd, /etc/sysconfig/pcsd or a drop-in for pcsd.service";
        if !given.contains_key("port") {
            self.port = defaults.port().context(context)?.unwrap_or(self.port);
        }
        if !given.contains_key("addresses") {
            self.addresses = defaults.addresses().context(context)?;
        }
        self.site.disables_console = defaults.disables_console();
        self.site.clients = defaults.clients;
        Ok(())
    }

    fn parse(text: &str) -> anyhow::Result<Settings> {
        let settings: Settings = toml::from_str(text).map_err(|error| syntax_error(text, &error))?;
        settings.check_nonzero()?;
        Ok(settings)
    }

    fn check_nonzero(&self) -> anyhow::Result<()> {
        let limits = &self.limits;
        for (name, value) in [
            ("limits.body_bytes", limits.body_bytes as u64),
            ("limits.connections", limits.connections as u64),
            ("limits.connections_per_address", limits.connections_per_address as u64),
            ("limits.header_seconds", limits.header_seconds),
            ("limits.body_seconds", limits.body_seconds),
            ("limits.tasks", limits.tasks as u64),
            ("setup.token_ms", self.setup.token_ms.into()),
            ("tokens.host_hours", self.tokens.host_hours),
        ] {
            if value == 0 {
                bail!("{name} must be greater than 0; leave the line out for the default");
            }
        }
        Ok(())
    }
}

/// Adds a hint to the parser's error if its line has a typographic character, as text from a word processor does.
fn syntax_error(text: &str, error: &toml::de::Error) -> anyhow::Error {
    let before = error.span().and_then(|span| text.get(..span.start)).unwrap_or_default();
    let (line_number, _) = rhapsody_text::position(before);
    let line = text.lines().nth(line_number - 1).unwrap_or_default();
    anyhow::anyhow!("{}{}", error.to_string().trim_end(), rhapsody_text::typography::hint(line))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn given_settings_replace_the_defaults() {
        assert_eq!(Settings::parse("").unwrap(), Settings::default());
        let some = Settings::parse("port = 3000\naddresses = ['::1']\n[limits]\ntasks = 3").unwrap();
        assert_eq!((some.port, some.addresses.len(), some.limits.tasks), (3000, 1, 3));
    }

    #[test]
    fn an_invalid_setting_is_named_in_the_error() {
        for (text, word) in [
            ("prot = 1", "prot"),
            ("port = 70000", "70000"),
            ("addresses = ['n1']", "address"),
            ("[limits]\nconnections = 0", "limits.connections"),
        ] {
            let error = format!("{:#}", Settings::parse(text).unwrap_err());
            assert!(error.contains(word), "{error}");
        }
    }

    #[test]
    fn the_manual_page_lists_every_setting_with_its_default() {
        let (_, page) = include_str!("../../../cli/help/programs.txt").split_once("## pcsd.toml").unwrap();
        let terms = page.lines().filter_map(|line| line.strip_prefix("* ")?.split_once(": "));
        let lines: Vec<&str> = terms.map(|(setting, _)| setting).collect();
        assert_eq!(Settings::parse(&lines.join("\n")).unwrap(), Settings::default());
        // In this output each setting has a line `name: value,`, and each section a line `name: Type {`.
        let debug = format!("{:#?}", Settings::default());
        let (debug, _) = debug.split_once("site: ").unwrap();
        let field_count = debug.lines().filter(|line| line.contains(": ") && !line.ends_with('{')).count();
        assert_eq!(lines.len(), field_count);
    }

    #[test]
    fn port_and_addresses_of_pcs_apply_unless_overridden() {
        let temp = tempfile::tempdir().unwrap();
        let paths = Paths::below(temp.path());
        let write = |path: &std::path::Path, text: &str| {
            rhapsody_host::files::write_volatile(path, text.as_bytes(), 0o644).unwrap();
        };
        let load = |text: &str| {
            write(&paths.at("/etc/default/pcsd"), text);
            let settings = Settings::load(&paths).map_err(|error| format!("{error:#}"))?;
            Ok::<_, String>(format!("{:?} {}", settings.addresses, settings.port))
        };
        assert_eq!(load("#PCSD_PORT=1\nPCSD_BIND_ADDR='::'\n").unwrap(), "[] 2224");
        let bound = "PCSD_BIND_ADDR=\"192.0.2.1, ::1\"\r\nPCSD_PORT=3000\n";
        assert_eq!(load(bound).unwrap(), "[192.0.2.1, ::1] 3000");
        assert!(load("PCSD_PORT=many").unwrap_err().contains("PCSD_PORT 'many'"));
        write(&paths.pcsd_toml(), "port = 2224");
        assert_eq!(load(bound).unwrap(), "[192.0.2.1, ::1] 2224");
        write(&paths.pcsd_toml(), "addresses = []");
        assert_eq!(load(bound).unwrap(), "[] 3000");
    }
}
