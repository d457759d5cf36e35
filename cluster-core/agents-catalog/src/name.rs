//! Names of agents: `ocf:heartbeat:IPaddr2`, `systemd:httpd`, `stonith:fence_ipmilan`.

use rhapsody_reports::{Message, messages};
use std::fmt;

/// Standards that pcs and Pacemaker know.
const STANDARDS: &[&str] = &["ocf", "lsb", "heartbeat", "stonith", "upstart", "service", "systemd", "nagios"];

/// An agent's full name, `standard[:provider]:type`.
#[derive(Debug, Clone, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct AgentName {
    /// The `class` attribute in the CIB, such as `ocf` or `systemd`.
    pub standard: String,
    /// Set for `ocf` and for nothing else.
    pub provider: Option<String>,
    /// The `type` attribute in the CIB, such as `IPaddr2`.
    pub kind: String,
}

impl AgentName {
    /// Builds a name from its parts, without checking them.
    pub fn new(standard: &str, provider: Option<&str>, kind: &str) -> Self {
        AgentName {
            standard: standard.to_owned(),
            provider: provider.map(str::to_owned),
            kind: kind.to_owned(),
        }
    }

    /// The name of a fence agent, such as `fence_ipmilan`.
    pub fn stonith(kind: &str) -> Self {
        AgentName::new("stonith", None, kind)
    }

    /// Parses a full name. A colon may be part of a systemd or service template instance (`name@a:b`).
    pub fn parse(text: &str) -> Result<Self, Message> {
        let malformed = || messages::invalid_resource_agent_name(text);
        let (standard, rest) = text.split_once(':').ok_or_else(malformed)?;
        if !STANDARDS.contains(&standard) {
            return Err(malformed());
        }
        let (provider, kind) = if standard == "ocf" {
            let (provider, kind) = rest.split_once(':').ok_or_else(malformed)?;
            (Some(provider), kind)
        } else {
            (None, rest)
        };
        if provider == Some("") || !is_valid_type(standard, kind) {
            return Err(malformed());
        }
        Ok(AgentName::new(standard, provider, kind))
    }

    /// Resolves a full name, or a bare type that exactly one installed OCF agent has, ignoring case. The returned
    /// flag is true if the name was deduced from a bare type.
    pub fn find(text: &str, installed: impl FnOnce() -> Vec<AgentName>) -> Result<(Self, bool), Message> {
        if text.contains(':') {
            return AgentName::parse(text).map(|name| (name, false));
        }
        let mut candidates: Vec<AgentName> = installed()
            .into_iter()
            .filter(|name| name.standard == "ocf" && name.kind.eq_ignore_ascii_case(text))
            .collect();
        candidates.sort_by_key(ToString::to_string);
        // Agents of other providers take precedence over Rhapsody's, so that a short name that is unambiguous with
        // pcs is unambiguous here too.
        let is_from_rhapsody = |name: &AgentName| name.provider.as_deref() == Some("rhapsody");
        if candidates.iter().any(|name| !is_from_rhapsody(name)) {
            candidates.retain(|name| !is_from_rhapsody(name));
        }
        match candidates.len() {
            0 => Err(messages::agent_name_guess_found_none(text)),
            1 => Ok((candidates.remove(0), true)),
            _ => {
                let candidates: Vec<String> = candidates.iter().map(ToString::to_string).collect();
                Err(messages::agent_name_guess_found_more_than_one(text, &candidates))
            }
        }
    }

    pub fn is_stonith(&self) -> bool {
        self.standard == "stonith"
    }

    /// Whether this is `ocf:pacemaker:remote`, the connection to a remote node.
    pub fn is_remote(&self) -> bool {
        self.standard == "ocf" && self.provider.as_deref() == Some("pacemaker") && self.kind == "remote"
    }
}

fn is_valid_type(standard: &str, kind: &str) -> bool {
    if kind.is_empty() {
        return false;
    }
    if !matches!(standard, "systemd" | "service") {
        return !kind.contains(':');
    }
    // systemd rejects unit names with any other character.
    let is_unit_name = kind.chars().all(|c| c.is_ascii_alphanumeric() || ":-_.\\@".contains(c));
    let is_instance = kind.contains('@');
    is_unit_name && (is_instance || !kind.contains(':'))
}

impl fmt::Display for AgentName {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}:", self.standard)?;
        if let Some(provider) = &self.provider {
            write!(out, "{provider}:")?;
        }
        out.write_str(&self.kind)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn full_names_are_parsed() {
        assert_eq!(AgentName::parse("ocf:heartbeat:IPaddr2").unwrap().to_string(), "ocf:heartbeat:IPaddr2");
        assert_eq!(AgentName::parse("systemd:a@b:c").unwrap().kind, "a@b:c");
    }

    #[test]
    fn malformed_names_are_refused() {
        for bad in [
            "ocf:x",
            "x",
            "bogus:x",
            "ocf::x",
            "lsb:a:b",
            "systemd:a:b",
            "ocf:a:b:c",
            "lsb:",
            "systemd:a@b c",
            "systemd:a@b/c",
        ] {
            assert!(AgentName::parse(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn short_names_are_guessed_when_one_agent_has_them() {
        let installed = || {
            let names = [
                "ocf:heartbeat:Dummy",
                "ocf:pacemaker:Dummy",
                "ocf:heartbeat:IPaddr2",
                "ocf:rhapsody:IPaddr2",
                "ocf:rhapsody:spare",
                "systemd:dummy",
            ];
            names.map(|name| AgentName::parse(name).unwrap()).to_vec()
        };
        let (name, guessed) = AgentName::find("ipaddr2", installed).unwrap();
        assert_eq!((name.to_string().as_str(), guessed), ("ocf:heartbeat:IPaddr2", true));
        let (name, _) = AgentName::find("Spare", installed).unwrap();
        assert_eq!(name.to_string(), "ocf:rhapsody:spare");
        let error = AgentName::find("dummy", installed).unwrap_err().message;
        assert!(error.ends_with("'ocf:heartbeat:Dummy' or 'ocf:pacemaker:Dummy'"), "{error}");
        assert!(AgentName::find("nothing", installed).is_err());
    }
}
