//! Rules about the source tree: no test is left out of every run, and the oldest Rust that we name can build it.

use rhapsody_reports::conditions::{Kind, ROWS};
use rhapsody_tests::tree;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::LazyLock;

/// Our crates and the locked ones that this machine builds, as `cargo metadata` describes them.
static CRATES: LazyLock<Vec<Value>> = LazyLock::new(|| {
    let version = cargo(&["-vV"]);
    let host = version.lines().find_map(|line| line.strip_prefix("host: ")).unwrap();
    let metadata = cargo(&["metadata", "--locked", "--format-version=1", "--filter-platform", host]);
    serde_json::from_str::<Value>(&metadata).unwrap()["packages"].as_array().unwrap().clone()
});

fn cargo(words: &[&str]) -> String {
    let output = Command::new(env!("CARGO")).args(words).current_dir(tree()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

fn our_crates() -> impl Iterator<Item = &'static Value> {
    CRATES.iter().filter(|package| package["source"].is_null())
}

fn our_targets() -> impl Iterator<Item = &'static Value> {
    our_crates().flat_map(|package| package["targets"].as_array().unwrap())
}

fn read(path: &Path) -> String {
    std::fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn entries(directory: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path())
}

fn rust_files(path: PathBuf) -> Vec<PathBuf> {
    if path.is_dir() {
        entries(&path).flat_map(rust_files).collect()
    } else if path.extension().is_some_and(|extension| extension == "rs") {
        vec![path.canonicalize().unwrap()]
    } else {
        Vec::new()
    }
}

/// The files that the compiler reads for a target.
fn files_of(target: &Value) -> Vec<PathBuf> {
    with_submodules(Path::new(target["src_path"].as_str().unwrap()), true)
}

/// Follows the lines `mod NAME;`. The submodules of a root, a `mod.rs` or a file named by `#[path]` lie beside it.
fn with_submodules(file: &Path, are_beside: bool) -> Vec<PathBuf> {
    let parent = file.parent().unwrap();
    let directory = if are_beside { parent.to_owned() } else { file.with_extension("") };
    let (mut files, mut named_path) = (vec![file.canonicalize().unwrap()], None);
    for line in read(file).lines() {
        if let Some(path) = line.strip_prefix("#[path = \"") {
            named_path = Some(parent.join(path.trim_end_matches("\"]")));
        }
        let item =
            line.strip_prefix("pub").and_then(|rest| rest.split_once(' ')).map_or(line, |(_, item)| item);
        let Some(name) = item.strip_prefix("mod ").and_then(|rest| rest.strip_suffix(';')) else { continue };
        let module = directory.join(name.trim_start_matches("r#"));
        files.extend(match named_path.take() {
            Some(path) => with_submodules(&path, true),
            None if module.join("mod.rs").exists() => with_submodules(&module.join("mod.rs"), true),
            None => with_submodules(&module.with_extension("rs"), false),
        });
    }
    files
}

fn has_test(text: &str) -> bool {
    text.lines().map(str::trim).any(|line| line.starts_with("#[test]") || line.starts_with("#[tokio::test"))
}

/// Whether a documentation comment has a fenced block that rustdoc would compile.
fn has_example(text: &str) -> bool {
    let comments =
        text.lines().map(str::trim).filter_map(|line| line.strip_prefix("///").or(line.strip_prefix("//!")));
    let mut opening = comments.filter_map(|line| line.trim().strip_prefix("```")).step_by(2);
    opening.any(|tags| {
        ["", "rust", "no_run", "should_panic", "compile_fail"].contains(&tags.split(',').next().unwrap())
    })
}

#[test]
fn a_module_includes_each_file() {
    let included: BTreeSet<PathBuf> = our_targets().flat_map(files_of).collect();
    let forgotten: Vec<PathBuf> = our_crates()
        .map(|package| Path::new(package["manifest_path"].as_str().unwrap()))
        .flat_map(|manifest| ["src", "tests", "examples"].map(|directory| manifest.with_file_name(directory)))
        .flat_map(rust_files)
        .filter(|file| !included.contains(file))
        .collect();
    assert!(forgotten.is_empty(), "no module includes {forgotten:#?}");
}

#[test]
fn no_manifest_hides_a_test_or_an_example() {
    for target in our_targets() {
        for file in files_of(target) {
            let (text, file) = (read(&file), file.display());
            assert!(target["test"] == true || !has_test(&text), "`test = false` hides the tests of {file}");
            assert!(
                target["doctest"] == true || !has_example(&text),
                "`doctest = false` hides the example of {file}"
            );
        }
    }
}

#[test]
fn each_suite_has_a_row() {
    let table = read(&tree().join("tests/tests/suites.rs"));
    for directory in entries(&tree().join("tests/suites")) {
        let name = directory.file_name().unwrap().to_string_lossy();
        assert!(
            table.contains(&format!("\n    \"{name}\",\n")),
            "tests/tests/suites.rs has no row for {name}"
        );
        assert!(directory.join("run").is_file(), "the suite {name} has no script `run`");
    }
}

#[test]
fn the_oldest_rust_fits_the_lock_file_and_the_manual() {
    let oldest = env!("CARGO_PKG_RUST_VERSION");
    let minor = |version: &str| version.split('.').nth(1).map_or(0, |number| number.parse::<u32>().unwrap());
    for package in CRATES.iter() {
        let needed = package["rust_version"].as_str().unwrap_or(oldest);
        assert!(
            minor(needed) <= minor(oldest),
            "{} needs Rust {needed}, but we promise {oldest}",
            package["name"]
        );
    }
    for page in ["README.md", "CONTRIBUTING.md", "docs/internals/building.md"] {
        assert!(
            read(&tree().join(page)).contains(&format!("Rust {oldest}")),
            "{page} does not name Rust {oldest}"
        );
    }
}

/// The product's source outside the table of conditions, without its tests.
fn outside_conditions() -> Vec<(PathBuf, String)> {
    let files = ["cli", "pcsd", "cluster-core"].into_iter().flat_map(|top| rust_files(tree().join(top)));
    let is_left_out = |path: &Path| {
        let path = path.to_str().unwrap();
        ["/reports/src/conditions/", "/tests/", "tests.rs", "/sim/"].iter().any(|part| path.contains(part))
    };
    let source = |path: PathBuf| {
        let text = read(&path).split("#[cfg(test)]\nmod tests {").next().unwrap().to_owned();
        (path, text)
    };
    files.filter(|path| !is_left_out(path)).map(source).collect()
}

#[test]
fn each_condition_has_a_detector() {
    let source: String = outside_conditions().into_iter().map(|(_, text)| text).collect();
    // These come from another version, or from the scheduler by their codes.
    let converted = [Kind::Unknown, Kind::OtherCause, Kind::Colocation, Kind::Internal];
    let is_named = |kind: &Kind| {
        let name = format!("Kind::{kind:?}");
        source
            .match_indices(&name)
            .any(|(at, _)| !source[at + name.len()..].starts_with(char::is_alphanumeric))
    };
    let unused =
        Vec::from_iter(ROWS.iter().map(|row| row.kind).filter(|it| !converted.contains(it) && !is_named(it)));
    assert!(unused.is_empty(), "no code detects {unused:?}");
}

#[test]
fn only_the_table_spells_a_code_or_takes_an_id_apart() {
    // These are spelt alike, and mean a report, an option, a section, a dialog, a header or a directory.
    let others = [
        ("NODE_IS_OUT", "commands/node/drain.rs"),
        ("SETTING_MISREAD", "guards/table.rs"),
        ("remote-port", ""),
        ("fencing-failed", "status/src/show.rs"),
        ("fence-device", "pcsd/console/"),
        ("no-quorum", "http/v1/view.rs"),
        ("authkey", ""),
    ];
    let codes = ROWS
        .iter()
        .filter(|row| row.kind != Kind::Unknown)
        .flat_map(|row| [row.status_code, row.kind.check_code()]);
    let codes = BTreeSet::from_iter(codes.filter(|code| !code.is_empty()));
    let mut found = Vec::new();
    for (path, text) in outside_conditions() {
        let path = path.to_str().unwrap();
        for code in &codes {
            let is_other = others.iter().any(|(other, place)| other == code && path.contains(place));
            if text.contains(&format!("\"{code}@")) || (text.contains(&format!("\"{code}\"")) && !is_other) {
                found.push(format!("{path} spells {code}"));
            }
        }
        let knows_findings = text.contains("Finding") || text.contains("findings");
        let takes_apart = |line: &&str| {
            ["'@'", "@\")"].iter().any(|it| line.contains(it)) && !line.contains("format!")
                || [".id.starts_with(", ".id.ends_with(", ".id.contains(", ".id.strip_"]
                    .iter()
                    .any(|it| line.contains(it))
        };
        found.extend(
            text.lines().filter(|_| knows_findings).filter(takes_apart).map(|line| format!("{path}: {line}")),
        );
    }
    assert!(found.is_empty(), "use a row of api/src/conditions/table.rs:\n{}", found.join("\n"));
}
