//! Estimates whether the rules of nftables, and so of firewalld and iptables-nft, close a port.
//!
//! Addresses, named sets and the order of rules are ignored, so the result is useful only in comparison with another
//! node's.

use super::packages;

#[derive(Default)]
pub struct Firewall(String);

impl Firewall {
    /// Reads the rules. There are none if `nft` is missing.
    pub fn read() -> Firewall {
        let words = ["list".to_owned(), "ruleset".to_owned()];
        Firewall(packages::output("nft", &["--numeric", "--terse"], &words).unwrap_or_default())
    }

    pub fn closes(&self, is_tcp: bool, port: u16) -> bool {
        let key = if is_tcp { "tcp dport " } else { "udp dport " };
        let (mut is_opened, mut closes_the_rest, mut is_incoming) = (false, false, true);
        for rule in self.0.lines().map(str::trim) {
            let has = |word: &str| rule.split([' ', ';']).any(|token| token.eq_ignore_ascii_case(word));
            let refuses = has("drop") || has("reject");
            if has("chain") {
                is_incoming = true;
            } else if has("hook") {
                is_incoming = has("input") || has("prerouting") || has("ingress");
                closes_the_rest |= is_incoming && refuses;
            } else if !is_incoming {
                continue;
            } else if rule.split_once(key).is_some_and(|(_, ports)| includes(ports, port)) {
                if refuses {
                    return true;
                }
                is_opened |= has("accept");
            } else {
                closes_the_rest |= rule == "drop" || rule.starts_with("reject");
            }
        }
        closes_the_rest && !is_opened
    }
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
            let rules = format!("table inet t {{\nchain c {{\ntype filter hook {hook};\n{rule}\n}}\n}}");
            assert_eq!(Firewall(rules).closes(true, 80), is_closed, "{hook}: {rule}");
        }
    }

    #[test]
    fn no_text_without_a_refusal_closes_a_port() {
        let (pieces, mut seed) =
            (["tcp dport ", "{", "}", "80", "-", ",", " ", "\n", "é", "hook input ", "accept"], 1_usize);
        for _ in 0..2000 {
            let piece = |_| {
                seed = seed.wrapping_mul(1_103_515_245).wrapping_add(12_345);
                pieces[(seed >> 16) % pieces.len()]
            };
            assert!(!Firewall((0..12).map(piece).collect()).closes(true, 80));
        }
    }
}
