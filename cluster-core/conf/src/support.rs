//! Finds the options in a file that have no effect on the embedded engine, from the table in `rhapsody-options`.

use crate::settings::{interfaces, link_number, parse_bool};
use crate::{Conf, Problem, Section, Settings, Severity};
use rhapsody_options::{Setting, Support, corosync_option};

/// An option that is set and has no effect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Ignored {
    /// Such as `totem.ip_dscp`; `nozzle.*` for a whole section.
    pub path: String,
    pub line: usize,
    /// `None` if the option is unknown.
    pub setting: Option<&'static Setting>,
    /// Ignoring the option would be unsafe, so a node must not start with it.
    pub affects_safety: bool,
}

impl Ignored {
    /// The message for the user: an error if the option affects safety, otherwise a warning.
    pub fn problem(&self) -> Problem {
        let name = self.path.trim_end_matches(".*");
        let message = match self.setting {
            None => format!("the option `{name}` is not known"),
            Some(setting) if setting.support == Support::Honoured && !self.affects_safety => {
                format!("`{name}` is ignored. {}", setting.note)
            }
            Some(setting) => format!("`{name}` is not supported. {}", setting.note),
        };
        let severity = if self.affects_safety { Severity::Error } else { Severity::Warning };
        let line = (self.line > 0).then_some(self.line);
        Problem { severity, line, message: message.trim_end_matches('.').to_owned() }
    }
}

impl Conf {
    /// Unknown and unsupported options, each once. [`Conf::check`] leaves these out, because a file with them is
    /// valid for Corosync.
    pub fn ignored(&self) -> Vec<Ignored> {
        let settings = self.settings();
        let listed_votes: u64 = settings.nodes.iter().map(|node| u64::from(node.votes)).sum();
        // If fewer votes are expected than are listed, a restart without tracking would forget that the cluster has
        // grown.
        let needs_tracking = u64::from(settings.quorum.expected_votes) < listed_votes;
        // Nodes send corosync.conf to each other, so a key in the file needs encrypted links.
        let exposes_key =
            self.inline_key().is_some() && settings.crypto.cipher == "none" && !settings.crypto.is_none();
        let mut ignored: Vec<Ignored> = Vec::new();
        for (path, value, line) in options(self.root(), "") {
            let setting = corosync_option(&path);
            let is_ignored = setting.is_none_or(|setting| match setting.support {
                Support::Honoured => match setting.name {
                    "quorum.two_node" => {
                        settings.quorum.two_node && settings.quorum.auto_tie_breaker.is_some()
                    }
                    "totem.key" => exposes_key,
                    _ => false,
                },
                Support::Harmless => false,
                Support::Unsupported | Support::Unsafe => !is_neutral(setting, value),
            });
            let affects_safety = setting.is_some_and(|setting| match setting.name {
                "quorum.expected_votes_tracking" | "quorum.allow_downscale" => needs_tracking,
                "totem.key" => exposes_key,
                _ => setting.support == Support::Unsafe,
            });
            let path = setting.map_or(path, |setting| setting.name.to_owned());
            if is_ignored && ignored.iter().all(|earlier| earlier.path != path) {
                ignored.push(Ignored { path, line, setting, affects_safety });
            }
        }
        ignored.extend(self.link_without_addresses(&settings));
        ignored
    }

    /// Finds an interface whose link has no addresses in the nodelist. Corosync 2 took a ring's addresses from
    /// `bindnetaddr` even if there was a nodelist.
    fn link_without_addresses(&self, settings: &Settings) -> Option<Ignored> {
        const PATH: &str = "totem.interface.bindnetaddr";
        let is_unused = |link| !settings.nodes.is_empty() && settings.link(link).is_none();
        let unused = interfaces(self).filter(|interface| link_number(interface).is_some_and(is_unused));
        let (_, _, line) =
            unused.flat_map(Section::pairs_with_lines).find(|(key, ..)| *key == "bindnetaddr")?;
        Some(Ignored { path: PATH.to_owned(), line, setting: corosync_option(PATH), affects_safety: false })
    }

    /// The first problem that forbids a start, unless the earlier file `before` already had it.
    pub fn unsafe_since(&self, before: &Conf) -> Option<Problem> {
        let ignored_before = before.ignored();
        let is_new =
            |new: &Ignored| !ignored_before.iter().any(|old| old.affects_safety && old.path == new.path);
        let option =
            self.ignored().iter().find(|new| new.affects_safety && is_new(new)).map(Ignored::problem);
        option.or_else(|| self.witness_problem().filter(|_| before.witness_problem().is_none()))
    }
}

/// Whether the table marks this path as belonging to the token ring or to Corosync 1.
pub(crate) fn is_legacy(path: &str) -> bool {
    corosync_option(path).is_some_and(|setting| setting.legacy)
}

/// Whether the value of an unsupported option asks for nothing. Booleans match in any spelling.
fn is_neutral(setting: &Setting, value: &str) -> bool {
    setting.neutral.iter().any(|neutral| {
        *neutral == value || parse_bool(value).is_some_and(|flag| parse_bool(neutral) == Some(flag))
    })
}

/// Path, value and line of every option below a section. The parser bounds the depth.
fn options<'a>(section: &'a Section, prefix: &str) -> Vec<(String, &'a str, usize)> {
    let direct = section.pairs_with_lines().map(|(key, value, line)| (format!("{prefix}{key}"), value, line));
    let nested =
        section.all_sections().flat_map(|inner| options(inner, &format!("{prefix}{}.", inner.name())));
    direct.chain(nested).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_options::COROSYNC;

    const NODES: &str = "nodelist {\n node {\n name: a\n nodeid: 1\n ring0_addr: 192.0.2.1\n }\n \
                         node {\n name: b\n nodeid: 2\n ring0_addr: 192.0.2.2\n }\n}\n";

    fn with_option(path: &str, value: &str) -> Conf {
        let path = path.replace('*', "anything");
        let (sections, key) = path.rsplit_once('.').unwrap();
        let open: String = sections.split('.').map(|name| format!("{name} {{\n")).collect();
        let close = "}\n".repeat(sections.split('.').count());
        Conf::parse(&format!("{NODES}{open}{key}: {value}\n{close}")).unwrap()
    }

    #[test]
    fn every_option_is_accepted_reported_or_refused_as_the_table_says() {
        for setting in COROSYNC {
            let conf = with_option(setting.name, "7");
            let found: Vec<_> =
                conf.ignored().into_iter().map(|found| (found.path, found.affects_safety)).collect();
            let expected = match setting.support {
                Support::Honoured | Support::Harmless => vec![],
                support => vec![(setting.name.to_owned(), support == Support::Unsafe)],
            };
            assert_eq!(found, expected);
            // One option alone is an incomplete quorum device.
            let is_refused = setting.support == Support::Unsafe || setting.name.starts_with("quorum.device.");
            assert_eq!(conf.unsafe_since(&Conf::new()).is_some(), is_refused);
            assert_eq!(conf.unsafe_since(&conf), None);
            for value in setting.neutral.iter().chain(&setting.default) {
                assert_eq!(with_option(setting.name, value).ignored(), [], "{}: {value}", setting.name);
            }
        }
    }

    #[test]
    fn a_misspelled_option_is_named_with_its_line() {
        let found = with_option("quorum.wait_for_al", "1").ignored();
        assert_eq!(
            found[0].problem().to_string(),
            "corosync.conf line 14: the option `quorum.wait_for_al` is not known"
        );
    }

    #[test]
    fn a_key_in_the_file_needs_encrypted_links() {
        let is_refused = |more: &str| {
            let conf =
                Conf::parse(&format!("totem {{\nkey: sixteen-characters\ncrypto_hash: sha256\n{more}\n}}\n"))
                    .unwrap();
            assert_eq!(conf.file_mode(), 0o600);
            conf.unsafe_since(&Conf::new()).is_some()
        };
        assert_eq!(["", "crypto_cipher: aes256", "keyfile: /k"].map(is_refused), [true, false, false]);
    }

    #[test]
    fn combinations_decide_for_some_quorum_options() {
        let found = |quorum: &str| -> Vec<(String, bool)> {
            let conf = Conf::parse(&format!("{NODES}quorum {{\n{quorum}\n}}\n")).unwrap();
            conf.ignored().into_iter().map(|found| (found.path, found.affects_safety)).collect()
        };
        assert_eq!(found("two_node: 1\nauto_tie_breaker: 1"), [("quorum.two_node".to_owned(), false)]);
        assert_eq!(found("two_node: 0\nauto_tie_breaker: 1"), []);
        assert_eq!(found("allow_downscale: 1"), [("quorum.allow_downscale".to_owned(), false)]);
        assert_eq!(
            found("allow_downscale: 1\nexpected_votes: 1"),
            [("quorum.allow_downscale".to_owned(), true)]
        );
        assert_eq!(found("expected_votes_tracking: 0\nexpected_votes: 1"), []);
    }

    #[test]
    fn a_ring_that_the_nodelist_lacks_is_reported() {
        let ring = "totem {\ninterface {\nringnumber: 1\nbindnetaddr: 198.51.100.0\n}\n}\n";
        let count = |nodes: &str| Conf::parse(&format!("{nodes}{ring}")).unwrap().ignored().len();
        assert_eq!([NODES, "", &NODES.replace("ring0", "ring1")].map(count), [1, 0, 0]);
    }
}
