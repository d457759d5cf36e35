//! `status`: the state of the cluster, as `crm_mon` shows it.

use crate::shell::{Done, Shell, code};

/// Words of crm and the options that they are.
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

pub fn run(shell: &mut Shell, words: &[String]) -> Done {
    let mut options = vec!["-1"];
    if words.len() == 1 {
        // What does not run is what one wants to know about.
        options.push("-r");
    }
    for word in &words[1..] {
        match word.as_str() {
            "xml" | "html" => options.extend(["--output-as", word]),
            word => match OPTIONS.iter().find(|(known, _)| known.starts_with(word) && !word.is_empty()) {
                Some((_, given)) => options.extend(*given),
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
