//! Rules about the source tree: no test is left out of every run, the layers hold, and the oldest Rust that we name can
//! build it.

use rhapsody_reports::conditions::{Kind, ROWS};
use rhapsody_tests::tree;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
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
    assert!(found.is_empty(), "use a row of reports/src/conditions/table.rs:\n{}", found.join("\n"));
}

/// Each of our libraries in a program, with the crates below it and their features.
fn libraries_of(program: &str) -> BTreeMap<String, BTreeSet<String>> {
    let options = "--locked --edges=normal,build --no-dedupe --prefix=depth --format=|{p}|{f}".split(' ');
    let listing = cargo(&Vec::from_iter(["tree", "--package", program].into_iter().chain(options)));
    let lines = listing.lines().filter_map(|line| line.split_once('|'));
    let lines = Vec::from_iter(lines.map(|(depth, text)| (depth.parse::<u32>().unwrap(), text)));
    let ours = lines.iter().enumerate().skip(1).filter(|(_, (_, text))| text.starts_with("rhapsody-"));
    ours.map(|(at, (depth, library))| {
        let below = lines[at + 1..].iter().take_while(|(lower, _)| lower > depth);
        (library.to_string(), below.map(|(_, text)| text.to_string()).collect())
    })
    .collect()
}

#[test]
fn cargo_install_builds_each_library_once_for_all_programs() {
    let mut first = BTreeMap::new();
    for program in ["rhapsody-cli", "rhapsody-pcsd", "rhapsody-daemon", "rhapsody-agents"] {
        for (library, below) in libraries_of(program) {
            let differences = &*first.entry(library).or_insert_with(|| below.clone()) ^ &below;
            assert!(
                differences.is_empty(),
                "{program} needs these in cluster-core/features: {differences:#?}"
            );
        }
    }
    assert!(first.keys().any(|library| library.starts_with("rhapsody-node ")));
}

#[test]
fn the_core_links_nothing_outside_its_directory() {
    let core = tree().join("cluster-core").canonicalize().unwrap();
    let is_inside =
        |path: &Value| Path::new(path.as_str().unwrap()).canonicalize().unwrap().starts_with(&core);
    let crates = Vec::from_iter(our_crates().filter(|package| is_inside(&package["manifest_path"])));
    assert!(!crates.is_empty());
    for package in crates {
        for linked in package["dependencies"].as_array().unwrap() {
            assert!(
                linked["kind"] == "dev" || linked["path"].is_null() || is_inside(&linked["path"]),
                "{} links {}, which is outside cluster-core",
                package["name"],
                linked["name"]
            );
        }
    }
}

/// pcsd's layers, the lowest first. A module imports only from its own and from those below it.
const LAYERS: [&[&str]; 6] = [
    &["local", "duties"],
    &["auth", "peers", "replication"],
    &["run"],
    &["commands", "detectors", "status"],
    &["http"],
    &["server"],
];

/// The state and the tables. They may name any module, and any module may name them.
const OUTSIDE_LAYERS: [&str; 5] =
    ["app", "duties::table", "commands::handlers", "commands::calls", "commands::guards"];

/// The paths that a `use` tree or an expression at the start of `text` names, and the text after it.
fn paths_at(text: &str) -> (Vec<String>, &str) {
    let text = text.trim_start();
    let end = text.find(|c: char| !c.is_alphanumeric() && !"_:*".contains(c)).unwrap_or(text.len());
    let (head, mut rest) = text.split_at(end);
    if !(head.ends_with("::") && rest.starts_with('{')) {
        return (vec![head.to_owned()], rest);
    }
    let mut paths = Vec::new();
    while let Some(item) = rest.strip_prefix(['{', ',']) {
        let (tails, after) = paths_at(item);
        paths.extend(tails.iter().filter(|tail| !tail.is_empty()).map(|tail| format!("{head}{tail}")));
        // This skips `as NAME`.
        rest = after.trim_start_matches(|c| c != ',' && c != '}');
    }
    (paths, rest.strip_prefix('}').unwrap_or(rest))
}

/// The paths of higher layers in the source of `module`, such as `run::commit`.
fn imports_from_above(module: &str, source: &str) -> Vec<String> {
    let layer_of = |path: &str| LAYERS.iter().position(|it| it.contains(&path.split("::").next().unwrap()));
    let is_outside =
        |path: &str| OUTSIDE_LAYERS.iter().any(|it| format!("{path}::").starts_with(&format!("{it}::")));
    if OUTSIDE_LAYERS.contains(&module) {
        return Vec::new();
    }
    let own = layer_of(module).unwrap_or_else(|| panic!("{module} is in no layer"));
    let lines = source.lines().filter(|line| !line.trim_start().starts_with("//"));
    let code = Vec::from_iter(lines).join("\n");
    let roots = ["crate::".to_owned(), "super::".repeat(module.split("::").count())];
    let mut found = Vec::new();
    for root in &roots {
        for (at, _) in code.match_indices(root.as_str()) {
            let paths = paths_at(&code[at..]).0;
            found.extend(paths.iter().map(|path| path[root.len()..].to_owned()));
        }
    }
    found.retain(|path| !is_outside(path) && layer_of(path).is_some_and(|layer| layer > own));
    found
}

#[test]
fn an_import_from_above_is_found_in_each_spelling() {
    let source = "//! See [`crate::http`].
        use crate::commands::{guards, cib::{self, whole as all}, handlers::run};
        use crate::{local::site, http::Reply,};
        fn f() { crate::server::bind(crate::auth::User::superuser(), super::super::status::get()) }";
    assert_eq!(
        imports_from_above("run::commit", source),
        ["commands::cib::self", "commands::cib::whole", "http::Reply", "server::bind", "status::get"]
    );
}

#[test]
fn pcsd_imports_nothing_from_a_higher_layer() {
    let source = tree().join("pcsd/src").canonicalize().unwrap();
    let mut found = Vec::new();
    for file in rust_files(source.clone()).into_iter().filter(|file| *file != source.join("main.rs")) {
        let relative = file.strip_prefix(&source).unwrap().with_extension("");
        let module = relative.to_str().unwrap().trim_end_matches("/mod").replace('/', "::");
        let paths = imports_from_above(&module, &read(&file));
        found.extend(paths.iter().map(|path| format!("{module} names {path}")));
    }
    assert!(found.is_empty(), "see the layers in ARCHITECTURE.md:\n{}", found.join("\n"));
}

#[test]
fn pcsd_has_few_enough_entries_to_survey() {
    for (directory, most) in [("pcsd/src", 15), ("pcsd/src/commands", 45)] {
        assert!(entries(&tree().join(directory)).count() <= most, "group the entries of {directory}");
    }
}
