//! `status`: the state of the cluster, as `crm_mon` shows it.

use crate::shell::{CommandResult, Shell, code};

/// Each argument of `crm status`, with the options of `crm_mon` that it stands for.
const OPTIONS: [(&str, &[&str]); 14] = [
    ("bynode", &["-n"]),
    ("inactive", &["-r"]),
    ("ops", &["-o"]),
    ("timing", &["-t"]),
    ("failcounts", &["-f"]),
    ("attributes", &["-A"]),
    ("tickets", &["-c"]),
    ("verbose", &["-V"]),
    ("quiet", &["-Q"]),
    ("noheaders", &["-D"]),
    ("detail", &["-R"]),
    ("brief", &["-b"]),
    ("full", &["-n", "-r", "-o", "-t"]),
    ("simple", &["-s"]),
];

pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    let mut options = vec!["-1"];
    if words.len() == 1 {
        // By default, show inactive resources too.
        options.push("-r");
    }
    for word in &words[1..] {
        match word.as_str() {
            "xml" | "html" => options.extend(["--output-as", word]),
            word => match OPTIONS.iter().find(|(known, _)| known.starts_with(word) && !word.is_empty()) {
                Some((_, translated)) => options.extend(*translated),
                None => {
                    let known: Vec<&str> = OPTIONS.iter().map(|(known, _)| *known).collect();
                    return Err(
                        format!("status: Expected {}, xml or html, not {word}", known.join(", ")).into()
                    );
                }
            },
        }
    }
    code(shell.host.tool("crm_mon", &options))
}
