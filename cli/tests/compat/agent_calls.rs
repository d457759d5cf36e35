//! Every call of a cluster tool in Debian's agents must fit our option tables.
//!
//! The calls are cut out of the installed files, and each is given to the tool after `--help`: the tool then reads
//! the whole command line and does nothing.

use regex::Regex;
use std::collections::{BTreeMap, BTreeSet};
use std::process::{Command, Output};

const PACKAGES: [&str; 4] = ["resource-agents", "resource-agents-paf", "fence-agents", "drbd-utils"];
const TOOLS: &str = "attrd_updater|cibadmin|corosync-(?:cfgtool|cmapctl|quorumtool)|crmadmin|stonith_admin|\
                     crm_(?:attribute|diff|error|failcount|master|mon|node|resource|shadow|simulate|standby|ticket|verify)";
/// Shell functions of the agents that pass their arguments on.
const FUNCTIONS: [(&str, &str); 5] = [
    ("ocf_promotion_score", "crm_attribute -p"),
    ("ocf_promotion_score", "crm_master -l reboot"),
    ("crm_master_reboot", "crm_master -l reboot"),
    ("crm_mon_no_validation", "crm_mon"),
    ("get_cib_xml", "cibadmin"),
];

struct Scanner {
    tool: Regex,
    assignment: Regex,
    python_call: Regex,
    value: Regex,
    call: Regex,
}

impl Scanner {
    fn new() -> Scanner {
        let regex = |text: &str| Regex::new(text).unwrap();
        Scanner {
            tool: regex(&format!("{TOOLS}|ocf_promotion_score")),
            assignment: regex(&format!(
                r#"(?m)^\s*(?:local |my \$)?([A-Za-z_]+)\s*=\s*"?((?:--[a-z]|[^"\s(`]*/(?:{TOOLS}))[^"\n]*)"#
            )),
            python_call: regex(r#"_exec\(("[^)]*)\)"#),
            value: regex(r#"\$\(\([^)]*\)\)|\$\([^()]*\)|(?: |=)"[^"]*"|\$\{[^}]*\}"#),
            call: regex(&format!(r#"(?:^|[^\w$-])({TOOLS})"?((?:[ \t]+[^\s|;&<>()`#}}]+)*)"#)),
        }
    }

    /// Returns the calls in one file, each as its words. Values that are known only at run time become `1`.
    fn calls(&self, text: &str) -> BTreeSet<Vec<String>> {
        let text = text.replace("\\\\\n", " ").replace("\\\n", " ").replace('\0', "\n");
        let text = self.python_call.replace_all(&text, |call: &regex::Captures| {
            call[1].replace("\"\"", "1").replace('#', "").replace(['"', ',', '\n'], " ")
        });
        let mut aliases: Vec<(String, String)> =
            FUNCTIONS.map(|(name, call)| (format!("{name} "), format!("{call} "))).into();
        for found in self.assignment.captures_iter(&text) {
            for name in
                [format!("${} ", &found[1]), format!("${{{}}} ", &found[1]), format!("\"${}\" ", &found[1])]
            {
                aliases.push((name, format!("{} ", &found[2])));
            }
        }
        let mut calls = BTreeSet::new();
        for line in text.lines().filter(|line| !line.trim_start().starts_with(['#', '<'])) {
            let mut forms = vec![format!("{line} ")];
            for (name, meaning) in &aliases {
                let expanded =
                    forms.iter().filter(|form| form.contains(name)).map(|f| f.replace(name, meaning));
                forms.extend(expanded.collect::<Vec<_>>());
            }
            for form in forms.iter().filter(|form| self.tool.is_match(form)) {
                calls.extend(self.tool.find_iter(form).filter_map(|tool| self.call_at(form, tool.start())));
            }
        }
        calls
    }

    /// Parses the call at offset `at`. Returns `None` for a mention without options, as in a message.
    fn call_at(&self, line: &str, at: usize) -> Option<Vec<String>> {
        let rest = self.value.replace_all(&line[at..], |value: &regex::Captures| {
            if value[0].starts_with('=') {
                "=1"
            } else if value[0].starts_with(' ') {
                " 1"
            } else {
                "1"
            }
        });
        let call =
            self.call.captures(&rest).filter(|call| call.get(1).is_some_and(|tool| tool.start() == 0))?;
        let words = call[2].split_whitespace().map(|word| word.trim_matches(['"', '\'', ',', '.']));
        let words = words.map(|word| if word.starts_with('-') { word } else { "1" });
        let words: Vec<String> = [&call[1]].into_iter().chain(words).map(str::to_owned).collect();
        words.iter().any(|word| word.starts_with('-')).then_some(words)
    }
}

fn parse_only(call: &[String]) -> Output {
    let mut tool = Command::new(env!("CARGO_BIN_EXE_rhapsody"));
    tool.args(["tools", &call[0], "--help"]).args(&call[1..]);
    tool.env("RHAPSODY_ROOT", "/nonexistent").env("CIB_file", "/nonexistent").output().unwrap()
}

#[test]
#[ignore = "needs Debian's agents: make test-system"]
fn every_call_in_debians_agents_is_understood() {
    let listed = Command::new("dpkg-query").arg("-L").args(PACKAGES).output();
    let Some(listed) = listed.ok().filter(|listed| listed.status.success()) else {
        return rhapsody_test_support::missing(&PACKAGES.join(", "));
    };
    let listed = String::from_utf8_lossy(&listed.stdout);
    let scanner = Scanner::new();
    let full_path = Regex::new(&format!("/usr/sbin/({TOOLS})")).unwrap();
    let (mut calls, mut by_full_path) = (BTreeMap::new(), BTreeSet::new());
    for file in listed.lines().filter(|file| !file.contains("/share/doc/") && !file.contains("/share/man/")) {
        let Ok(bytes) = std::fs::read(file) else { continue };
        let text = String::from_utf8_lossy(&bytes);
        // In a debug build this is much faster than the regular expression.
        if ["crm", "attrd_", "cibadmin", "corosync-", "stonith_admin", "promotion_score"]
            .iter()
            .any(|part| text.contains(part))
        {
            calls.extend(scanner.calls(&text).into_iter().map(|call| (call, file)));
            by_full_path.extend(full_path.captures_iter(&text).map(|found| found[1].to_owned()));
        }
    }

    // The scanner must find a known call in each style: Perl, a variable, a function, Python, and a compiled program.
    let lines: BTreeSet<String> = calls.keys().map(|call| call.join(" ")).collect();
    for known in [
        "crm_master --lifetime 1 --quiet --get-value",
        "crm_mon -1 --as-xml",
        "cibadmin -Ql",
        "crm_attribute --name 1 --query --quiet --default",
        "crm_resource -F -r 1 --node 1",
    ] {
        assert!(lines.iter().any(|line| line.starts_with(known)), "'{known}' was not found in {lines:#?}");
    }
    for tool in calls.keys().map(|call| &call[0]).collect::<BTreeSet<_>>() {
        let refused = parse_only(&[tool.clone(), "--no-such-option".to_owned()]);
        assert!(!refused.status.success(), "{tool} --help does not read its other options");
    }

    let refused: Vec<String> = calls
        .iter()
        .map(|(call, file)| (call, file, parse_only(call)))
        .filter(|(.., output)| !output.status.success())
        .map(|(call, file, output)| {
            format!("{file}: {}: {}", call.join(" "), String::from_utf8_lossy(&output.stderr).trim())
        })
        .collect();
    assert!(refused.is_empty(), "{refused:#?}");

    let installer = include_str!("../../../packaging/node/settle");
    for tool in by_full_path {
        assert!(
            installer.contains(&tool),
            "an agent calls /usr/sbin/{tool}, which 'make install' does not link"
        );
    }
}
