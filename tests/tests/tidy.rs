//! Rules about the source tree: no test is left out of every run, and the oldest Rust that we name can build it.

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
