//! `make differential`: compares our scheduler with Pacemaker's on generated clusters. Each version of `crm_simulate`
//! is a *judge*; where the judges agree, our scheduler must agree too. Start reading at [`run`] and
//! [`verdict::try_case`]. `docs/internals/scheduler.md` describes the method.

mod arbitrary;
mod cluster;
mod decision;
mod deviation;
mod dice;
mod edit;
mod events;
mod judge;
mod layout;
mod shrink;
#[cfg(test)]
mod tests;
mod verdict;

use clap::Parser;
use edit::Cib;
use judge::Judge;
use rhapsody_xml::Document;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::process::ExitCode;
use verdict::{Verdict, try_case};

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

/// The number of harmless differences allowed in a thousand cases on which the judges agree.
const TOLERATED_PER_THOUSAND: usize = 5;

/// Compares the scheduler with crm_simulate on generated clusters.
#[derive(Parser)]
struct Arguments {
    /// A crm_simulate; give one for each version
    #[arg(long = "judge", default_value = "crm_simulate")]
    judges: Vec<PathBuf>,
    /// The first seed
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// How many seeds to try
    #[arg(long, default_value_t = 300, value_parser = clap::value_parser!(u32).range(1..))]
    cases: u32,
    /// Skip the seeds that lack this layout or event
    #[arg(long)]
    only: Option<String>,
    /// Print the actions and orders that differ, and the disputed seeds
    #[arg(long)]
    show: bool,
    /// Reduce each CIB that differs to a minimal one
    #[arg(long)]
    shrink: bool,
    /// Ask no judge after one that agrees with us; finds the same differences, but fewer disputes
    #[arg(long)]
    lazy: bool,
    /// Generate arbitrary constraints and histories instead of textbook layouts
    #[arg(long)]
    arbitrary: bool,
    /// For the judges' answers and the CIBs that differ
    #[arg(long, default_value = "target/differential")]
    directory: PathBuf,
    /// Compare these CIBs instead of generated ones
    files: Vec<PathBuf>,
}

fn main() -> ExitCode {
    match run(&Arguments::parse()) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("Error: {error}");
            ExitCode::from(2)
        }
    }
}

/// Compares all cases and prints a summary. Returns whether the differences are within the tolerance.
fn run(arguments: &Arguments) -> Result<bool> {
    let open = |program: &PathBuf| Judge::open(program, &arguments.directory);
    let judges = arguments.judges.iter().map(open).collect::<Result<Vec<_>>>()?;
    let mut verdicts = Vec::new();
    for file in &arguments.files {
        let text = std::fs::read_to_string(file).map_err(|error| format!("{}: {error}", file.display()))?;
        verdicts.push(examine(
            arguments,
            &judges,
            &file.file_stem().unwrap_or_default().to_string_lossy(),
            &text,
        )?);
    }
    let mut by_feature: BTreeMap<&str, Vec<Verdict>> = BTreeMap::new();
    let cases = if arguments.files.is_empty() { arguments.cases as usize } else { 0 };
    for seed in (arguments.seed..=u64::MAX).take(cases) {
        let case = if arguments.arbitrary { arbitrary::case(seed) } else { events::case(seed) };
        if arguments.only.as_deref().is_some_and(|only| !case.features.contains(&only)) {
            continue;
        }
        let verdict = examine(arguments, &judges, &seed.to_string(), &case.cib)?;
        for feature in BTreeSet::from_iter(case.features) {
            by_feature.entry(feature).or_default().push(verdict);
        }
        verdicts.push(verdict);
    }
    for (feature, verdicts) in &by_feature {
        let (same, judged) = agreement(verdicts);
        println!("{feature:<26} {same:>5} of {judged}");
    }
    let (same, judged) = agreement(&verdicts);
    let harmful = verdicts.iter().filter(|verdict| verdict.is_harmful()).count();
    let versions: Vec<&str> = judges.iter().map(|judge| judge.version.as_str()).collect();
    println!("judges: {}; they disagree on {} cases", versions.join(", "), verdicts.len() - judged);
    let safer = verdicts.iter().filter(|verdict| matches!(verdict, Verdict::Safer(_))).count();
    println!("differential: of {judged} cases {} are decided alike and {safer} more safely", same - safer);
    println!("differences: {}, of which {harmful} leave a service down or lose an order", judged - same);
    Ok(judged > 0 && harmful == 0 && (judged - same) * 1000 <= judged * TOLERATED_PER_THOUSAND)
}

/// Returns the number of cases that we decide like the judges or more safely, and the number on which the judges agree.
fn agreement(verdicts: &[Verdict]) -> (usize, usize) {
    let judged = verdicts.iter().filter(|&&verdict| verdict != Verdict::Disputed);
    (judged.clone().filter(|verdict| !verdict.is_difference()).count(), judged.count())
}

/// Reports a difference, and saves its CIB.
fn examine(arguments: &Arguments, judges: &[Judge], name: &str, text: &str) -> Result<Verdict> {
    let mut cib = Cib(Document::parse(text).map_err(|error| format!("{name}: {error}"))?);
    let mut finding = try_case(&cib, judges, arguments.lazy)?;
    let verdict = finding.verdict;
    if !verdict.is_difference() {
        if arguments.show && verdict != Verdict::Same {
            println!("{name}: {verdict:?}");
        }
        return Ok(verdict);
    }
    let mut file = arguments.directory.join(format!("{name}.xml"));
    if arguments.shrink {
        cib = shrink::shrink(cib, |smaller| Ok(try_case(smaller, judges, true)?.verdict == verdict))?;
        finding = try_case(&cib, judges, true)?;
        file.set_file_name(format!("{name}-minimal.xml"));
    }
    std::fs::write(&file, cib.0.to_xml())?;
    println!("{name}: {verdict:?}, see {}", file.display());
    finding.details.iter().filter(|_| arguments.show).for_each(|line| println!("  {line}"));
    Ok(verdict)
}
