//! `config export` and `apply` rebuild the same configuration, and leave operators' state alone.

use super::Runner;
use super::round_trip::without;

/// Applies the `file` of `original` to an empty CIB and to `other`, which must then export the same.
pub fn rebuilds(original: &mut Runner, file: &str, other: Runner) -> Result<(), String> {
    let apply = |runner: &mut Runner| runner.apply(file).map_err(|failure| format!("{failure:?}"));
    let drift = apply(original)?;
    if !drift.is_empty() {
        return Err(format!("the original differs from its export: {drift:#?}"));
    }
    for (is_empty, mut runner) in [(true, Runner::new(without("config"))), (false, other)] {
        let commands = apply(&mut runner)?;
        let drift = apply(&mut runner)?;
        if !drift.is_empty() {
            return Err(format!("a second run changes more: {drift:#?}"));
        }
        // Existing objects keep the ids and the order of their parts, which an export shows.
        if !is_empty {
            continue;
        }
        let again = runner.line("config export --show-secrets").unwrap_or_default();
        if again != file {
            return Err(format!("the rebuilt configuration is exported as\n{again}"));
        }
        let mut by_commands = Runner::new(without("config"));
        for line in commands.iter().flat_map(|command| crate::shell::commands(command).unwrap()) {
            by_commands.run(&line.words).map_err(|()| format!("refused: {:?}", line.words))?;
        }
        if by_commands.text() != runner.text() {
            return Err(format!("the printed commands make another CIB: {commands:#?}"));
        }
    }
    Ok(())
}

#[test]
fn every_kind_of_object_is_rebuilt() {
    let mut original = Runner::rich();
    let file = original.line("config export").unwrap();
    rebuilds(&mut original, &file, Runner::rich()).unwrap_or_else(|problem| panic!("{problem}\n{file}"));
}

#[test]
fn operators_state_stays_unless_the_file_names_it() {
    let mut cluster = Runner::rich();
    let file = cluster.line("config export").unwrap();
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
        cluster.line(line).unwrap();
    }
    assert_eq!(cluster.line("config export").unwrap(), file);
    assert_eq!(cluster.apply(&file).unwrap(), [""; 0]);
    let named = file.replace("[properties]", "[properties]\nmaintenance-mode = false")
        + "[nodes.n2]\nstandby = false";
    let commands = cluster.apply(&named).unwrap();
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
    assert_eq!(cluster.line("config export").unwrap(), "complete = true\n");
}

#[test]
fn a_changed_set_of_defaults_keeps_its_precedence() {
    let mut cluster = Runner::rich();
    let file = cluster
        .line("config export")
        .unwrap()
        .replace("resource-stickiness = 100", "resource-stickiness = 5");
    cluster.apply(&file).unwrap();
    assert_eq!(cluster.line("config export").unwrap(), file);
}
