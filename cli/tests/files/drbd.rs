//! Tests that whole configurations do not silently remove or revive the constraint of DRBD's fence handler.

use super::{TestDir, run, stderr, stdout};

const BAR: &str = "drbd-fence-by-handler-data-a-clone";
const EXPORTS: [&str; 2] = ["config export", "config --output-format json"];

fn promotable() -> TestDir {
    let dir = TestDir::new();
    stdout(&dir, "resource delete a");
    stdout(&dir, "resource create a ocf:test:Pair promotable --force");
    dir
}

fn bar_all_but(dir: &TestDir, node: &str) {
    let rule = format!("rule constraint-id={BAR} role=Promoted score=-INFINITY #uname ne {node}");
    stdout(dir, &format!("constraint location a-clone {rule}"));
}

/// Runs a command that must succeed, and returns its warnings.
fn warnings(dir: &TestDir, line: &str, input: &str) -> String {
    let output = run(dir, line, input.as_bytes());
    assert!(output.status.success(), "{line}: {}", stderr(&output));
    stderr(&output)
}

#[test]
fn apply_neither_deletes_nor_creates_the_constraint() {
    let dir = promotable();
    let without = EXPORTS.map(|line| stdout(&dir, line));
    bar_all_but(&dir, "n1");
    let [file, json] = EXPORTS.map(|line| stdout(&dir, line));
    assert_eq!(file, without[0]);
    for input in &without {
        warnings(&dir, "apply input --yes --force", input);
        assert!(dir.text().contains(BAR), "{input}");
    }
    stdout(&dir, &format!("constraint delete {BAR}"));
    let named =
        format!("[[constraints]]\ntype = 'location'\nid = '{BAR}'\nresource = 'a-clone'\nnode = 'n2'");
    for input in [json, named] {
        assert!(warnings(&dir, "apply input --yes --force", &input).contains("is not applied"));
        assert!(!dir.text().contains(BAR), "{input}");
    }
}

#[test]
fn apply_does_not_replace_a_barred_resource() {
    let dir = promotable();
    let file = stdout(&dir, "config export").replace("ocf:test:Pair", "ocf:test:Service");
    bar_all_but(&dir, "n1");
    let (before, advice) = (dir.text(), format!("constraint delete {BAR}"));
    let refusal = stderr(&run(&dir, "apply input --yes --force", file.as_bytes()));
    assert!(refusal.contains(&advice) && dir.text() == before, "{refusal}");
    stdout(&dir, &advice);
    warnings(&dir, "apply input --yes --force", &file);
}

#[test]
fn a_push_keeps_the_present_constraint_even_if_it_is_forced() {
    let dir = promotable();
    let without = dir.text();
    bar_all_but(&dir, "n1");
    let with = dir.text();
    for line in ["input --config --force", "input --force", "input scope=constraints"] {
        for cib in [&without, &with.replace("\"n1\"", "\"n2\"")] {
            assert!(warnings(&dir, &format!("cluster cib-push {line}"), cib).contains("Kept"), "{line}");
            assert!(stdout(&dir, "constraint location").contains("#uname ne n1"), "{line}");
        }
    }
    stdout(&dir, &format!("constraint delete {BAR}"));
    assert!(warnings(&dir, "cluster cib-push input --config", &with).contains("Left out"));
    assert!(!dir.text().contains(BAR));
}

#[test]
fn a_push_with_restored_data_warns_if_it_removes_revives_or_redirects_the_constraint() {
    let dir = promotable();
    let without = dir.text();
    bar_all_but(&dir, "n1");
    let with = dir.text();
    let push = |cib: &str| warnings(&dir, "cluster cib-push input --config --data-restored", cib);
    assert!(!push(&with.replace("Promoted", "Master")).contains(BAR));
    assert!(push(&without).contains("removes the constraint"));
    assert!(push(&with).contains("writes the constraint"));
    assert!(push(&with.replace("\"n1\"", "\"n2\"")).contains("writes the constraint"));
}

#[test]
fn unclone_warns_of_the_constraint_and_the_deletion_of_the_mirror_does_not() {
    for (line, warns) in [("resource unclone a-clone", true), ("resource delete a-clone", false)] {
        let dir = promotable();
        bar_all_but(&dir, "n1");
        assert_eq!(warnings(&dir, line, "").contains("removes the constraint"), warns, "{line}");
    }
}
