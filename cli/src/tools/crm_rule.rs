//! `crm_rule`: checks whether rules are in effect at a given time.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::printer::Printer;
use super::store::{Store, read_input};
use rhapsody_cib::rules::Dialect;
use rhapsody_cib::rules::{Effect, Unclear, effect};
use rhapsody_cib::{Cib, RuleContext};

const OPTIONS: &[Opt] = &[
    ('c', "check", Arg::No),
    ('r', "rule", Arg::Yes),
    ('d', "date", Arg::Yes),
    ('X', "xml-text", Arg::Yes),
    (NO_LETTER, "output-as", Arg::Yes),
    (NO_LETTER, "output-to", Arg::Yes),
    ('V', "verbose", Arg::No),
    ('h', "help", Arg::No),
    ('$', "version", Arg::No),
];

pub fn run(words: &[String]) -> Outcome {
    let args = Args::parse(OPTIONS, words)?;
    if args.has("help") {
        say!("Usage: crm_rule --check -r RULE [-r RULE ...] [-d DATE] [-X XML | -X -]");
        return Ok(Exit::Ok);
    }
    let mut printer = Printer::new("crm_rule", words, &args);
    let outcome = check_rules(&args, &mut printer);
    printer.finish(outcome)
}

/// Prints the state of each rule, and returns the exit code of the last one.
fn check_rules(args: &Args, printer: &mut Printer) -> Outcome {
    if !args.has("check") {
        return Err(Problem::usage("No mode operation given"));
    }
    let rules = args.values("rule");
    if rules.is_empty() {
        return Err(Problem::usage("--check requires use of --rule="));
    }
    let cib = read_cib(args.value("xml-text"));
    // A wrong date is reported before a missing CIB.
    let dialect = cib.as_ref().map(|cib| Dialect::of(cib)).unwrap_or_default();
    let (context, cib) = (rule_context(args.value("date"), &dialect)?, cib?);
    let mut last_exit = Exit::Ok;
    for id in &rules {
        let verdict = evaluate(&cib, id, &context);
        last_exit = print_verdict(printer, id, verdict);
    }
    Ok(last_exit)
}

/// Returns the context for the time of `--date`, or else for the current time.
fn rule_context(date: Option<&str>, dialect: &Dialect) -> Result<RuleContext<'static>, Problem> {
    let now = super::now();
    let reading = dialect.at(now);
    let at = match date {
        Some(text) => reading
            .time(text, now)
            .ok_or_else(|| Problem::new(Exit::DataError, format!("Invalid date specified: '{text}'")))?,
        None => now,
    };
    Ok(RuleContext { reading: Some(reading), ..RuleContext::at(at) })
}

/// Returns the CIB of `--xml-text`, or else that of the store.
fn read_cib(xml_text: Option<&str>) -> Result<Cib, Problem> {
    let parse_error = |source: &str| Problem::new(Exit::DataError, format!("Couldn't parse input {source}"));
    match xml_text {
        Some("-") => Cib::parse(&read_input("-")?).map_err(|_| parse_error("from STDIN")),
        Some(text) => Cib::parse(text).map_err(|_| parse_error("string")),
        None => Store::open("crm_rule")?.cib(),
    }
}

/// The result for one rule: its exit code, and its state or the reason why that cannot be determined.
enum Verdict {
    State(Exit, &'static str),
    Undetermined(Exit, &'static str),
}

fn evaluate(cib: &Cib, id: &str, context: &RuleContext) -> Verdict {
    use Verdict::{State, Undetermined};
    let rule = cib.descendants(cib.root()).find(|e| cib.name(*e) == "rule" && cib.attr(*e, "id") == Some(id));
    let Some(rule) = rule else { return Undetermined(Exit::NoSuch, "Rule not found") };
    match effect(cib, rule, context) {
        Ok(Effect::InEffect) => State(Exit::Ok, "is still in effect"),
        Ok(Effect::Satisfied) => State(Exit::Ok, "satisfies conditions"),
        Ok(Effect::NotYet) => State(Exit::NotYetInEffect, "has not yet taken effect"),
        Ok(Effect::Expired) => State(Exit::Expired, "is expired"),
        Err(Unclear::NoDate) => Undetermined(Exit::Unimplemented, "Rule does not have a date expression"),
        Err(Unclear::SeveralDates) => {
            Undetermined(Exit::Unimplemented, "Rule has more than one date expression")
        }
        Err(Unclear::NoYears) => Undetermined(
            Exit::Unimplemented,
            "Rule must either not use date_spec, or use date_spec with years=",
        ),
        Err(Unclear::Invalid) => Undetermined(Exit::Config, "Error parsing rule"),
    }
}

/// Prints the result for one rule, and returns its exit code.
fn print_verdict(printer: &mut Printer, id: &str, verdict: Verdict) -> Exit {
    let (exit, line) = match verdict {
        Verdict::State(exit, state) => (exit, format!("Rule {id} {state}")),
        Verdict::Undetermined(exit, reason) => {
            printer.error(format!("Could not determine whether rule {id} is in effect: {reason}"));
            (exit, String::new())
        }
    };
    printer.element("rule-check", &line, |doc, element| {
        doc.set_attr(element, "rule-id", id);
        doc.set_attr(element, "rc", &(exit as u8).to_string());
    });
    exit
}
