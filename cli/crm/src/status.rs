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

/// `status [<option> ...]`. Without options, inactive resources are shown too.
pub fn run(shell: &mut Shell, words: &[String]) -> CommandResult {
    // `-1` prints the status once and exits.
    let mut options = vec!["-1"];
    if words.len() == 1 {
        options.push("-r");
    }
    for word in &words[1..] {
        match word.as_str() {
            "xml" | "html" => options.extend(["--output-as", word]),
            word => options.extend(crm_mon_options(word)?),
        }
    }
    code(shell.host.tool("crm_mon", &options))
}

/// Translates an argument. An abbreviation stands for the first entry of `OPTIONS` that it fits.
fn crm_mon_options(word: &str) -> Result<&'static [&'static str], String> {
    match OPTIONS.into_iter().find(|(name, _)| !word.is_empty() && name.starts_with(word)) {
        Some((_, options)) => Ok(options),
        None => {
            let names = OPTIONS.map(|(name, _)| name).join(", ");
            Err(format!("status: Expected {names}, xml or html, not {word}"))
        }
    }
}
