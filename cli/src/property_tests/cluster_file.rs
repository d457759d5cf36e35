//! Checks that `config export` and `apply` rebuild the same configuration, and preserve operational state such as
//! standby, maintenance and bans.

use super::Runner;
use crate::shell;

/// Checks that `file`, the export of `original`, rebuilds that configuration from an empty CIB and from `other`.
pub fn check_rebuild(original: &mut Runner, file: &str, mut other: Runner) -> Result<(), String> {
    let drift = apply(original, file)?;
    if !drift.is_empty() {
        return Err(format!("the original differs from its export: {drift:#?}"));
    }
    check_rebuild_from_empty(file)?;
    // The export of `other` is not compared, because existing objects keep the ids and the order of their parts.
    apply_twice(&mut other, file).map(drop)
}

/// Checks that the rebuilt configuration has the same export, and that the plan's commands produce the same CIB.
fn check_rebuild_from_empty(file: &str) -> Result<(), String> {
    let mut by_apply = Runner::empty();
    let commands = apply_twice(&mut by_apply, file)?;
    let export = by_apply.run_line("config export --show-secrets").unwrap_or_default();
    if export != file {
        return Err(format!("the rebuilt configuration is exported as\n{export}"));
    }
    let mut by_commands = Runner::empty();
    for line in commands.iter().flat_map(|command| shell::commands(command).unwrap()) {
        by_commands.run(&line.words).map_err(|()| format!("refused: {:?}", line.words))?;
    }
    if by_commands.xml() != by_apply.xml() {
        return Err(format!("the printed commands produce a different CIB: {commands:#?}"));
    }
    Ok(())
}

/// Returns the commands of the first run, and fails if the second run changes anything.
fn apply_twice(runner: &mut Runner, file: &str) -> Result<Vec<String>, String> {
    let commands = apply(runner, file)?;
    let drift = apply(runner, file)?;
    if drift.is_empty() { Ok(commands) } else { Err(format!("a second run changes more: {drift:#?}")) }
}

fn apply(runner: &mut Runner, file: &str) -> Result<Vec<String>, String> {
    runner.apply(file).map_err(|failure| format!("{failure:?}"))
}

#[test]
fn every_kind_of_object_is_rebuilt() {
    let mut original = Runner::rich();
    let file = original.run_line("config export").unwrap();
    check_rebuild(&mut original, &file, Runner::rich()).unwrap_or_else(|problem| panic!("{problem}\n{file}"));
}

#[test]
fn operational_state_stays_unless_the_file_names_it() {
    let mut cluster = Runner::rich();
    let file = cluster.run_line("config export").unwrap();
    for line in [
        "node standby n2",
        "node maintenance n1",
        "node attribute n3 master-pair=1001",
        "property set maintenance-mode=true",
        "resource unmanage vip",
        "resource meta web maintenance=true",
        "resource ban vip n3",
        "resource move-with-constraint web n1 lifetime=PT1H",
    ] {
        cluster.run_line(line).unwrap();
    }
    assert_eq!(cluster.run_line("config export").unwrap(), file);
    assert_eq!(cluster.apply(&file).unwrap(), Vec::<String>::new());

    let file_with_state = file.replace("[properties]", "[properties]\nmaintenance-mode = false")
        + "[nodes.n2]\nstandby = false";
    let commands = cluster.apply(&file_with_state).unwrap();
    assert!(commands[0].ends_with(" maintenance-mode=false") && commands[1].ends_with(" n2 standby=off"));
    assert_eq!(commands.len(), 2);
}

#[test]
fn only_a_complete_file_empties_the_sections_that_it_lacks() {
    let mut cluster = Runner::rich();
    assert_eq!(cluster.apply("[nodes.n3]\nattributes = { rack = 7 }").unwrap().len(), 1);
    let commands = cluster.apply("[fence_devices.f2]\nagent = 'fence_test'").unwrap();
    assert_eq!(commands, ["rhapsody stonith remove --force -- f1"]);
    cluster.apply("complete = true").unwrap();
    assert_eq!(cluster.run_line("config export").unwrap(), "complete = true\n");
}

#[test]
fn a_changed_set_of_defaults_keeps_its_precedence() {
    let mut cluster = Runner::rich();
    let file = cluster
        .run_line("config export")
        .unwrap()
        .replace("resource-stickiness = 100", "resource-stickiness = 5");
    cluster.apply(&file).unwrap();
    assert_eq!(cluster.run_line("config export").unwrap(), file);
}
