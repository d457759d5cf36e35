//! Estimates whether the rules of nftables, and so of firewalld and iptables-nft, close a port.
//!
//! Addresses, named sets and the order of rules are ignored, so the result is useful only in comparison with another
//! node's.

use super::network::Protocol;
use super::programs;

#[derive(Default)]
pub struct Firewall {
    /// The output of `nft list ruleset`.
    ruleset: String,
}

impl Firewall {
    /// Reads the rules. There are none if `nft` is missing.
    pub fn read() -> Firewall {
        let command = ["list".to_owned(), "ruleset".to_owned()];
        Firewall { ruleset: programs::output("nft", &["--numeric", "--terse"], &command).unwrap_or_default() }
    }

    /// Whether a rule refuses incoming traffic to the port, or a default does and no rule accepts it.
    pub fn closes(&self, protocol: Protocol, port: u16) -> bool {
        let mut is_accepted = false;
        let mut refuses_by_default = false;
        let mut is_incoming_chain = true;
        for line in self.ruleset.lines().map(str::trim) {
            let has = |word: &str| line.split([' ', ';']).any(|token| token.eq_ignore_ascii_case(word));
            let refuses = has("drop") || has("reject");
            if has("chain") {
                // A chain without a hook may be the target of a jump from an incoming one.
                is_incoming_chain = true;
            } else if has("hook") {
                // This line also has the chain's policy.
                is_incoming_chain = has("input") || has("prerouting") || has("ingress");
                refuses_by_default |= is_incoming_chain && refuses;
            } else if !is_incoming_chain {
                continue;
            } else if matches_port(line, protocol, port) {
                if refuses {
                    return true;
                }
                is_accepted |= has("accept");
            } else {
                refuses_by_default |= line == "drop" || line.starts_with("reject");
            }
        }
        refuses_by_default && !is_accepted
    }
}

/// Whether the rule names the port as a destination.
fn matches_port(rule: &str, protocol: Protocol, port: u16) -> bool {
    let keyword = match protocol {
        Protocol::Tcp => "tcp dport ",
        Protocol::Udp => "udp dport ",
    };
    rule.split_once(keyword).is_some_and(|(_, ports)| includes(ports, port))
}

/// Whether a port list includes `port`. `text` begins with `80`, `80-90` or `{ 22, 80-90 }`.
fn includes(text: &str, port: u16) -> bool {
    let list = text.strip_prefix('{').map_or(text.split(' ').next(), |set| set.split('}').next());
    list.unwrap_or_default().split(',').map(str::trim).any(|item| {
        let (low, high) = item.split_once('-').unwrap_or((item, item));
        matches!((low.parse(), high.parse()), (Ok(low), Ok(high)) if (low..=high).contains(&port))
    })
}

#[cfg(test)]
mod tests {
    use super::super::random_texts;
    use super::*;

    #[test]
    fn a_port_is_closed_by_its_own_rule_or_by_the_default() {
        for (hook, rule, is_closed) in [
            ("input priority 0; policy accept", "tcp dport 80 drop", true),
            ("input priority 0; policy accept", "tcp dport { 22, 70-90 } counter reject", true),
            ("input priority 0; policy accept", "tcp dport 8080 drop\nudp dport 80 drop", false),
            ("input priority 0; policy accept", "tcp dport != 80 drop", false),
            ("input priority 0; policy accept", "tcp dport 22 accept\nreject with icmpx 3", true),
            ("input priority 0; policy drop", "tcp dport 22 accept", true),
            ("input priority 0; policy drop", "tcp dport { 22, 80 } accept", false),
            ("forward priority 0; policy drop", "tcp dport 80 drop", false),
        ] {
            let ruleset = format!("table inet t {{\nchain c {{\ntype filter hook {hook};\n{rule}\n}}\n}}");
            assert_eq!(Firewall { ruleset }.closes(Protocol::Tcp, 80), is_closed, "{hook}: {rule}");
        }
    }

    #[test]
    fn no_text_without_a_refusal_closes_a_port() {
        let pieces = ["tcp dport ", "{", "}", "80", "-", ",", " ", "\n", "é", "hook input ", "accept"];
        for ruleset in random_texts(&pieces) {
            assert!(!Firewall { ruleset }.closes(Protocol::Tcp, 80));
        }
    }
}
