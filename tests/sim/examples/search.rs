//! The program behind `tests/tools/search-simulation`. It exits with 1 if a run has failed, and with 2 on bad input.

use rhapsody_sim::search::{Budget, GENERATORS, Generator, Outcome, Setup, shrink, soak};
use std::hash::{BuildHasher, RandomState};
use std::io::Write;
use std::process::ExitCode;
use std::str::FromStr;
use std::time::Duration;

const USAGE: &str =
    "usage: tests/tools/search-simulation soak | replay GENERATOR SEED | shrink GENERATOR SEED";
const DEFAULT_TIME: Duration = Duration::from_secs(3600);
/// A first seed is drawn from this range. It lies above the seeds of all tests, and two searches hardly ever overlap.
const FRESH_SEEDS: std::ops::Range<u64> = 1_000_000_000..1_000_000_000_000;

fn main() -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let passed =
        setup().and_then(|setup| match arguments.iter().map(String::as_str).collect::<Vec<_>>()[..] {
            ["soak"] => search(setup),
            [verb @ ("replay" | "shrink"), generator, seed] => examine(verb, generator, seed, setup),
            _ => Err(USAGE.to_owned()),
        });
    passed.map(|passed| ExitCode::from(u8::from(!passed))).unwrap_or_else(|error| {
        eprintln!("Error: {error}");
        ExitCode::from(2)
    })
}

fn setup() -> Result<Setup, String> {
    let topic = variable("TOPIC").map(|name| rhapsody_sim::aimed::topic_named(&name)).transpose()?;
    Ok(Setup { bug: variable("BUG").map(|name| &*name.leak()), topic })
}

fn search(setup: Setup) -> Result<bool, String> {
    let generators = match variable("ONLY").or(setup.topic.map(|_| "aimed".to_owned())) {
        Some(name) => std::slice::from_ref(generator(&name)?),
        None => &GENERATORS,
    };
    generators.iter().try_for_each(|generator| check_topic(generator, setup))?;
    let budget = budget()?;
    print(format!("The search begins at FIRST={}.", budget.first_seed));
    let findings = soak(generators, budget, setup, |failure| print(failure));
    for shrunk in findings.shrunk() {
        print(format!("\n{shrunk}"));
    }
    print(findings.to_string().trim_end());
    Ok(findings.failed() == 0)
}

fn budget() -> Result<Budget, String> {
    let seeds: Option<u64> = setting("SEEDS")?;
    let time = match setting::<f64>("MINUTES")? {
        Some(minutes) => Duration::try_from_secs_f64(minutes * 60.0).unwrap_or_default(),
        None if seeds.is_some() => Duration::MAX,
        None => DEFAULT_TIME,
    };
    if time.is_zero() || seeds == Some(0) {
        return Err("MINUTES and SEEDS must be finite, and above 0".to_owned());
    }
    let drawn = FRESH_SEEDS.start + RandomState::new().hash_one(()) % (FRESH_SEEDS.end - FRESH_SEEDS.start);
    Ok(Budget {
        first_seed: setting("FIRST")?.unwrap_or(drawn),
        seeds: seeds.unwrap_or(u64::MAX),
        time,
        measures_yardstick: variable("YARDSTICK").is_some(),
    })
}

/// Prints the log of one run, or of what remains of it after shrinking.
fn examine(verb: &str, name: &str, seed: &str, setup: Setup) -> Result<bool, String> {
    let (generator, seed) = (generator(name)?, number("the seed", seed)?);
    check_topic(generator, setup)?;
    if verb == "shrink" {
        let shrunk = shrink(generator, seed, setup)?;
        print(format!("{}\n\n{shrunk}", shrunk.replay().log.join("\n")));
        return Ok(false);
    }
    let Outcome { violation, log, .. } = generator.run(seed, setup, true);
    print(format!("{}\n\n{}", log.join("\n"), violation.as_deref().unwrap_or("The run has passed.")));
    Ok(violation.is_none())
}

fn check_topic(generator: &Generator, setup: Setup) -> Result<(), String> {
    match setup.topic {
        Some(_) if generator.name != "aimed" => Err("TOPIC works only with the generator 'aimed'".to_owned()),
        _ => Ok(()),
    }
}

fn generator(name: &str) -> Result<&'static Generator, String> {
    Generator::named(name).ok_or_else(|| {
        let names: Vec<&str> = GENERATORS.iter().map(|generator| generator.name).collect();
        format!("there is no generator '{name}'; choose from: {}", names.join(" "))
    })
}

fn variable(name: &str) -> Option<String> {
    std::env::var_os(name).map(|value| value.to_string_lossy().into_owned()).filter(|value| !value.is_empty())
}

fn setting<T: FromStr>(name: &str) -> Result<Option<T>, String> {
    variable(name).map(|text| number(name, &text)).transpose()
}

fn number<T: FromStr>(what: &str, text: &str) -> Result<T, String> {
    text.parse().map_err(|_| format!("{what} must be a number, not '{text}'"))
}

/// Unlike `println!`, this does not panic when a pager has ended.
fn print(text: impl std::fmt::Display) {
    _ = writeln!(std::io::stdout(), "{text}");
}
