//! `crm_rule`: checks whether rules are in effect at a given time.

use super::args::{Arg, Args, NO_LETTER, Opt};
use super::exit::{Exit, Outcome, Problem};
use super::printer::Printer;
use super::store::Store;
use rhapsody_cib::rules::{Effect, Unclear, effect};
use rhapsody_cib::{Cib, RuleContext, time};
use std::time::{SystemTime, UNIX_EPOCH};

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
    let exit = check(&args, &mut printer);
    printer.finish(exit)
}

fn check(args: &Args, printer: &mut Printer) -> Outcome {
    if !args.has("check") {
        return Err(Problem::usage("No mode operation given"));
    }
    let rules = args.values("rule");
    if rules.is_empty() {
        return Err(Problem::usage("--check requires use of --rule="));
    }
    let now = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |d| d.as_secs() as i64);
    let utc_offset_s = time::local_offset_s(now);
    let now = match args.value("date") {
        Some(text) => time::parse(text, now, utc_offset_s)
            .ok_or_else(|| Problem::new(Exit::DataError, format!("Invalid date specified: '{text}'")))?,
        None => now,
    };
    let cib = configuration(args.value("xml-text"))?;
    let context = RuleContext { utc_offset_s, ..RuleContext::at(now) };
    let mut last_exit = Exit::Ok;
    for id in &rules {
        let (exit, text) = verdict(&cib, id, &context);
        let line = text.map_or_else(|_| String::new(), |text| format!("Rule {id} {text}"));
        printer.element("rule-check", &line, |doc, element| {
            doc.set_attr(element, "rule-id", id);
            doc.set_attr(element, "rc", &(exit as u8).to_string());
        });
        if let Err(why) = text {
            printer.error(format!("Could not determine whether rule {id} is in effect: {why}"));
        }
        last_exit = exit;
    }
    Ok(last_exit)
}

fn configuration(given: Option<&str>) -> Result<Cib, Problem> {
    let parse_error = |from: &str| Problem::new(Exit::DataError, format!("Couldn't parse input {from}"));
    match given {
        Some("-") => Cib::parse(&super::store::read_input("-")?).map_err(|_| parse_error("from STDIN")),
        Some(text) => Cib::parse(text).map_err(|_| parse_error("string")),
        None => Store::open("crm_rule")?.cib(),
    }
}

/// Returns the exit code for a rule, and either its state or the reason why that cannot be determined.
fn verdict(cib: &Cib, id: &str, context: &RuleContext) -> (Exit, Result<&'static str, &'static str>) {
    let rule = cib.descendants(cib.root()).find(|e| cib.name(*e) == "rule" && cib.attr(*e, "id") == Some(id));
    let Some(rule) = rule else { return (Exit::NoSuch, Err("Rule not found")) };
    match effect(cib, rule, context) {
        Ok(Effect::InEffect) => (Exit::Ok, Ok("is still in effect")),
        Ok(Effect::Satisfied) => (Exit::Ok, Ok("satisfies conditions")),
        Ok(Effect::NotYet) => (Exit::NotYetInEffect, Ok("has not yet taken effect")),
        Ok(Effect::Expired) => (Exit::Expired, Ok("is expired")),
        Err(Unclear::NoDate) => (Exit::Unimplemented, Err("Rule does not have a date expression")),
        Err(Unclear::SeveralDates) => (Exit::Unimplemented, Err("Rule has more than one date expression")),
        Err(Unclear::NoYears) => {
            (Exit::Unimplemented, Err("Rule must either not use date_spec, or use date_spec with years="))
        }
        Err(Unclear::Invalid) => (Exit::Config, Err("Error parsing rule")),
    }
}
