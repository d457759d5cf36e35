//! The explanation of every report code: what happened, why, and what to do.
//!
//! The texts are in `explain/*.txt`, as blocks of four lines that begin with the code. A test scans the workspace's
//! source, and fails if a code is used but not explained, or explained but not used.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Explanation {
    pub code: &'static str,
    pub what: &'static str,
    pub why: &'static str,
    pub todo: &'static str,
}

const TEXTS: &[&str] = &[
    include_str!("explain/agents.txt"),
    include_str!("explain/api.txt"),
    include_str!("explain/checks.txt"),
    include_str!("explain/cluster.txt"),
    include_str!("explain/configuration.txt"),
    include_str!("explain/constraints.txt"),
    include_str!("explain/daemons.txt"),
    include_str!("explain/engines.txt"),
    include_str!("explain/files.txt"),
    include_str!("explain/nodes.txt"),
    include_str!("explain/resources.txt"),
    include_str!("explain/rolling.txt"),
    include_str!("explain/words.txt"),
];

/// Returns all explanations in the order of the files.
pub fn all() -> impl Iterator<Item = Explanation> {
    TEXTS.iter().flat_map(|text| text.split("\n\n")).filter_map(|block| {
        let mut lines = block.lines().filter(|line| !line.is_empty());
        let explanation =
            Explanation { code: lines.next()?, what: lines.next()?, why: lines.next()?, todo: lines.next()? };
        lines.next().is_none().then_some(explanation)
    })
}

pub fn find(code: &str) -> Option<Explanation> {
    all().find(|explanation| explanation.code == code)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;
    use std::fs;
    use std::path::Path;

    /// Prefixes of upper-case strings that are not report codes, such as environment variables and enum values.
    const NOT_CODES: &[&str] = &[
        "AGREE_",
        "CARGO_",
        "CRM_",
        "EXIT_",
        "JOB_",
        "VI_",
        "DATE_EXPRESSION",
        "HA_",
        "IN_EFFECT",
        "KEEP_MEMBERSHIP",
        "LC_ALL",
        "MYSQL_",
        "NO_STOP",
        "NOT_YET_IN_EFFECT",
        "OCF_",
        "OP_EXPRESSION",
        "PCSD_BIND_ADDR",
        "PCSD_PORT",
        "PCSD_SSL_CIPHERS",
        "PCSD_SSL_OPTIONS",
        "RHAPSODY_",
        "RSC_EXPRESSION",
        "INVOCATION_ID",
        "JOURNAL_STREAM",
        "NOTIFY_SOCKET",
        "SCREAMING_SNAKE_CASE",
        "SYSTEMCTL_",
        "SYSTEMD_",
        "XDG_",
    ];

    const SBD_VARIABLES: &str = "SBD_DELAY_START SBD_DEVICE SBD_OPTS SBD_PACEMAKER SBD_STARTMODE \
                                 SBD_MOVE_TO_ROOT_CGROUP SBD_SYNC_RESOURCE_STARTUP \
                                 SBD_TIMEOUT_ACTION SBD_WATCHDOG_DEV SBD_WATCHDOG_TIMEOUT";

    fn sources(directory: &Path, found: &mut Vec<String>) {
        for entry in fs::read_dir(directory).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                sources(&path, found);
            } else if path.extension().is_some_and(|extension| extension == "rs") {
                found.push(fs::read_to_string(path).unwrap());
            }
        }
    }

    fn used() -> BTreeSet<String> {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
        let mut found = Vec::new();
        for crate_ in ["cli", "pcsd"] {
            sources(&root.join(crate_).join("src"), &mut found);
        }
        for entry in fs::read_dir(root.join("cluster-core")).unwrap() {
            let directory = entry.unwrap().path().join("src");
            if directory.is_dir() {
                sources(&directory, &mut found);
            }
        }
        let code = regex::Regex::new(r#""([A-Z][A-Z0-9]+(?:_[A-Z0-9]+)+)""#).unwrap();
        let words = found.iter().flat_map(|text| code.captures_iter(text)).map(|word| word[1].to_owned());
        let words = words.filter(|word| !SBD_VARIABLES.split(' ').any(|name| name == word));
        let declared = rhapsody_api::code::ALL.iter().map(|(code, _)| (*code).to_owned());
        words.filter(|word| !NOT_CODES.iter().any(|other| word.starts_with(other))).chain(declared).collect()
    }

    #[test]
    fn used_codes_and_explained_codes_are_the_same() {
        let used = used();
        assert!(used.len() > 150, "the source of the workspace is not where it was");
        let explained: Vec<&str> = all().map(|found| found.code).collect();
        let known: BTreeSet<String> = explained.iter().map(|code| (*code).to_owned()).collect();
        assert_eq!(known.len(), explained.len(), "a code is explained twice");
        let missing: Vec<&String> = used.difference(&known).collect();
        assert!(missing.is_empty(), "not explained in cli/src/explain/*.txt: {missing:?}");
        let unused: Vec<&String> = known.difference(&used).collect();
        assert!(unused.is_empty(), "explained in cli/src/explain/*.txt and not used: {unused:?}");
    }

    #[test]
    fn every_block_has_four_lines_and_sentences_end() {
        let blocks =
            TEXTS.iter().flat_map(|text| text.split("\n\n")).filter(|block| !block.trim().is_empty());
        for block in blocks {
            let lines: Vec<&str> = block.lines().filter(|line| !line.is_empty()).collect();
            assert_eq!(lines.len(), 4, "{block}");
            assert!(lines[1..].iter().all(|line| line.ends_with(['.'])), "{block}");
        }
    }
}
