//! `crm_error`: explains the error codes and exit codes of Pacemaker's programs.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::xml::{add, print_xml_result};
use rhapsody_status::words::EXITS;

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
A CODE is a system or legacy error code; with -r a standard return code, with -X an exit code.
-n also prints the names.";

/// Each line has a number, a name and a description. System errors have no description, and use the system's text.
const CODES: &str = include_str!("crm_error.txt");
/// `pcmk_rc_error`, which stands for an argument that is not a number.
const GENERIC_ERROR: i32 = -1001;
/// Codes from this one on are the legacy equivalents of the negative return codes.
const FIRST_LEGACY_CODE: i32 = 201;

/// Pacemaker's three families of codes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Family {
    /// System errors and Pacemaker's older codes. Their sign is ignored.
    Legacy,
    /// System errors and Pacemaker's negative return codes (`--rc`).
    ReturnCode,
    /// The exit codes of programs (`--exit`).
    Exit,
}

struct Code {
    number: i32,
    name: String,
    description: String,
}

impl Code {
    fn new(number: i32, name: &str, description: &str) -> Code {
        Code { number, name: name.to_owned(), description: description.to_owned() }
    }

    /// Parses a line of [`CODES`].
    fn parse(line: &str) -> Option<Code> {
        let mut fields = line.splitn(3, ' ');
        let number = fields.next()?.parse().ok()?;
        let name = fields.next()?.to_owned();
        let description = fields.next().map_or_else(|| errno_text(number), str::to_owned);
        Some(Code { number, name, description })
    }
}

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("{HELP}");
        return Ok(Exit::Ok);
    }
    let family = if args.has("exit") {
        Family::Exit
    } else if args.has("rc") {
        Family::ReturnCode
    } else {
        Family::Legacy
    };
    let table = all_codes(family);
    let codes = if args.has("list") {
        table
    } else if args.rest.is_empty() {
        return Err(Problem::usage(HELP));
    } else {
        args.rest.iter().map(|word| look_up(&table, family, word)).collect()
    };
    if args.value("output-as") == Some("xml") {
        return print_xml(&codes, &args, words);
    }
    for Code { number, name, description } in codes {
        match (args.has_any(&["list", "verbose"]), args.has("name")) {
            (true, true) => say!("{number:5}: {name:<26}  {description}"),
            (true, false) => say!("{number:5}: {description}"),
            (false, true) => say!("{name} - {description}"),
            (false, false) => say!("{description}"),
        }
    }
    Ok(Exit::Ok)
}

fn print_xml(codes: &[Code], args: &Args, words: &[String]) -> Outcome {
    print_xml_result("crm_error", words, |doc, root| {
        for code in codes {
            let element = add(doc, root, "result-code", &[("code", &code.number.to_string())]);
            if args.has("name") {
                doc.set_attr(element, "name", &code.name);
            }
            doc.set_attr(element, "description", &code.description);
        }
    })
}

fn all_codes(family: Family) -> Vec<Code> {
    let errors = CODES.lines().filter_map(Code::parse);
    match family {
        Family::Legacy => errors.filter(|code| code.number >= 0).collect(),
        Family::ReturnCode => errors.filter(|code| code.number < FIRST_LEGACY_CODE).collect(),
        Family::Exit => EXITS.iter().map(|(number, name, text)| Code::new(*number, name, text)).collect(),
    }
}

/// Describes the code that `word` names. An unknown code gets a generic name and description.
fn look_up(table: &[Code], family: Family, word: &str) -> Code {
    let number = word.parse::<i32>().unwrap_or(GENERIC_ERROR);
    let key = if family == Family::Legacy { number.saturating_abs() } else { number };
    match table.iter().find(|code| code.number == key) {
        Some(code) => Code::new(number, &code.name, &code.description),
        None if family == Family::Exit => Code::new(number, "CRM_EX_UNKNOWN", "Unknown exit status"),
        None => Code::new(number, "Unknown", "Error"),
    }
}

/// Returns the system's text for an errno value.
pub fn errno_text(code: i32) -> String {
    let text = std::io::Error::from_raw_os_error(code).to_string();
    text.strip_suffix(&format!(" (os error {code})")).unwrap_or(&text).to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_meaning_of_a_code_depends_on_its_family() {
        let describe = |family, word: &str| look_up(&all_codes(family), family, word).description;
        assert_eq!(describe(Family::Legacy, "2"), "No such file or directory");
        assert_eq!(describe(Family::Legacy, "205"), "The CIB is newer than the change");
        assert_eq!(describe(Family::ReturnCode, "-1013"), "The CIB is newer than the change");
        assert_eq!(describe(Family::Exit, "2"), "Invalid parameter");
        assert_eq!(describe(Family::Exit, "999"), "Unknown exit status");
        assert_eq!(describe(Family::ReturnCode, "205"), "Error");
    }
}
