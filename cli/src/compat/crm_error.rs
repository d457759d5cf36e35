//! `crm_error`: explains the error codes and exit codes of Pacemaker's programs.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::xml::{add, print_xml_result};
use rhapsody_status::words;

const OPTIONS: &[Opt] = &[
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    ('n', "name", Arg::No),
    ('l', "list", Arg::No),
    ('r', "rc", Arg::No),
    ('X', "exit", Arg::No),
    ('V', "verbose", Arg::No),
    ('?', "help", Arg::No),
    ('$', "version", Arg::No),
];

const HELP: &str = "Usage: crm_error [-n] [-r | -X] -l | [--] CODE...
Numbers of the system and of older functions; -r: of newer functions (negative), -X: exit codes.
-n tells their names too.";

/// Each line has a number, a name and a description. System errors have no description, and use the system's text.
const CODES: &str = include_str!("crm_error.txt");
/// `pcmk_rc_error`, which stands for an argument that is not a number.
const GENERIC_ERROR: i32 = -1001;
/// Codes from this one on are the legacy equivalents of the negative return codes.
const FIRST_LEGACY_CODE: i32 = 201;

/// Pacemaker's three families of codes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Legacy,
    ReturnCode,
    Exit,
}

/// A code's number, name and description.
type Code = (i32, String, String);

fn codes_of(kind: Kind) -> Vec<Code> {
    if kind == Kind::Exit {
        let owned = |(code, name, text): &(i32, &str, &str)| (*code, (*name).to_owned(), (*text).to_owned());
        return words::EXITS.iter().map(owned).collect();
    }
    let code = |line: &str| {
        let mut parts = line.splitn(3, ' ');
        let (code, name) = (parts.next()?.parse().ok()?, parts.next()?.to_owned());
        Some((code, name, parts.next().map_or_else(|| errno_text(code), str::to_owned)))
    };

    let fits =
        |(code, ..): &Code| if kind == Kind::ReturnCode { *code < FIRST_LEGACY_CODE } else { *code >= 0 };
    CODES.lines().filter_map(code).filter(fits).collect()
}

/// Returns the system's text for an errno value.
pub fn errno_text(code: i32) -> String {
    let text = std::io::Error::from_raw_os_error(code).to_string();
    text.strip_suffix(&format!(" (os error {code})")).unwrap_or(&text).to_owned()
}

fn explain(table: &[Code], kind: Kind, word: &str) -> Code {
    let number = word.parse::<i32>().unwrap_or(GENERIC_ERROR);
    let sought = if kind == Kind::Legacy { number.saturating_abs() } else { number };
    let entry = table.iter().find(|(code, ..)| *code == sought);
    let (name, text) = match (entry, kind) {
        (Some((_, name, text)), _) => (name.as_str(), text.as_str()),
        (None, Kind::Exit) => ("CRM_EX_UNKNOWN", "Unknown exit status"),
        (None, _) => ("Unknown", "Error"),
    };
    (number, name.to_owned(), text.to_owned())
}

pub fn run(given: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, given)?;
    if args.has("help") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    let kind = if args.has("exit") {
        Kind::Exit
    } else if args.has("rc") {
        Kind::ReturnCode
    } else {
        Kind::Legacy
    };
    let table = codes_of(kind);
    let (list, named) = (args.has("list"), args.has("name"));
    if !list && args.rest.is_empty() {
        return Err(Problem::usage(HELP));
    }
    let codes = match list {
        true => table,
        false => args.rest.iter().map(|word| explain(&table, kind, word)).collect(),
    };
    if args.value("output-as") == Some("xml") {
        return print_xml_result("crm_error", given, |doc, root| {
            for (code, name, text) in &codes {
                let at = add(doc, root, "result-code", &[("code", &code.to_string())]);
                if named {
                    doc.set_attr(at, "name", name);
                }
                doc.set_attr(at, "description", text);
            }
        });
    }
    for (code, name, text) in codes {
        match (list, named) {
            (true, true) => say!("{code:5}: {name:<26}  {text}"),
            (true, false) => say!("{code:5}: {text}"),
            (false, true) => say!("{name} - {text}"),
            (false, false) => say!("{text}"),
        }
    }
    Ok(Exit::Ok)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_meaning_of_a_code_depends_on_its_kind() {
        let text = |kind, word: &str| explain(&codes_of(kind), kind, word).2;
        assert_eq!(text(Kind::Legacy, "2"), "No such file or directory");
        assert_eq!(text(Kind::Legacy, "205"), "The CIB is newer than the change");
        assert_eq!(text(Kind::ReturnCode, "-1013"), "The CIB is newer than the change");
        assert_eq!(text(Kind::Exit, "2"), "Invalid parameter");
        assert_eq!(text(Kind::Exit, "999"), "Unknown exit status");
        assert_eq!(text(Kind::ReturnCode, "205"), "Error");
    }
}
