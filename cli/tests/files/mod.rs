//! Tests input files with unusual encodings, line ends and quotes, and values that are hard to quote.

mod cluster_file;
mod drbd;
mod exports;
mod mounts;
mod notifications;
mod shadows;

use super::{CIB, TestDir, rhapsody};
use std::fs;
use std::process::Output;

/// Runs a command in the directory of the CIB, with `input` as the file `input` and as standard input.
fn run(dir: &TestDir, line: &str, input: &[u8]) -> Output {
    let path = dir.0.path().join("input");
    fs::write(&path, input).unwrap();
    let mut command = rhapsody(&dir.file(), line);
    command.current_dir(&dir.0).stdin(fs::File::open(path).unwrap()).output().unwrap()
}

fn stderr(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

fn stdout(dir: &TestDir, line: &str) -> String {
    let output = run(dir, line, b"");
    assert!(output.status.success(), "{line}: {}", stderr(&output));
    String::from_utf8(output.stdout).unwrap()
}

/// Each command that reads a file, with an input that sets the property `site` to Zürich.
const READERS: [(&str, &str); 5] = [
    ("apply input --force", "# first\n[properties]\nsite = \"Zürich\"\n"),
    ("batch", "# first\nproperty set --force \\\n site=Zürich\n"),
    ("crm -F configure load update input", "# first\nproperty \\\n site=Zürich\n"),
    (
        "apply input --force",
        "{\"properties\": {\"nvsets\":\n[{\"nvpairs\": [{\"name\": \"site\", \"value\": \"Zürich\"}]}]}}\n",
    ),
    (
        "cluster cib-push input scope=crm_config",
        "\n<?xml version='1.0'?>\n<cib><configuration><crm_config><cluster_property_set id='s'>\n\
         <nvpair id='p' name='site' value='Zürich'/></cluster_property_set></crm_config></configuration></cib>\n",
    ),
];

#[test]
fn every_reader_accepts_boms_utf_16_and_crlf() {
    for (line, text) in READERS {
        for bytes in [
            format!("\u{feff}{text}").into_bytes(),
            format!("\u{feff}{}", text.replace('\n', "\r\n"))
                .encode_utf16()
                .flat_map(u16::to_le_bytes)
                .collect(),
        ] {
            let dir = TestDir::new();
            let output = run(&dir, line, &bytes);
            assert!(dir.text().contains("value=\"Zürich\""), "{line}: {}", stderr(&output));
        }
    }
}

#[test]
fn every_reader_names_utf_16_without_a_mark_and_a_bare_cr() {
    for (line, text) in READERS {
        let unmarked: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let mut inputs = vec![(unmarked, "without a byte order mark")];
        if !text.contains("<?xml") {
            inputs.push((text.replace('\n', "\r").into_bytes(), "without a line feed"));
        }
        for (bytes, cause) in inputs {
            let dir = TestDir::new();
            let message = stderr(&run(&dir, line, &bytes));
            assert!(message.contains(cause), "{line}: {message}");
            assert_eq!(dir.text(), CIB);
        }
    }
}

#[test]
fn every_reader_names_typographic_quotes() {
    for (line, text) in READERS {
        let dir = TestDir::new();
        let text = ["=Zürich", "'Zürich'", "\"Zürich\""].iter().fold(text.to_owned(), |text, plain| {
            text.replace(plain, if plain.starts_with('=') { "=“Zürich”" } else { "“Zürich”" })
        });
        let message = stderr(&run(&dir, line, text.as_bytes()));
        assert!(
            message.contains("line ") && message.contains("column ") && message.contains("U+201C"),
            "{line}: {message}"
        );
        assert_eq!(dir.text(), CIB);
    }
}

#[test]
fn a_batch_past_the_limit_applies_nothing() {
    let dir = TestDir::new();
    let mut batch = b"resource disable a\n".to_vec();
    batch.resize((64 << 20) + 1, b'\n');
    let output = run(&dir, "batch", &batch);
    assert!(!output.status.success() && stderr(&output).contains("limit of 64 MiB"), "{}", stderr(&output));
    assert_eq!(dir.text(), CIB);
}

#[test]
fn a_batch_names_the_line_that_makes_the_cib_invalid() {
    let dir = TestDir::new();
    let batch = "resource disable a\nresource op add a start record-pending=true on-fail=x --force\nresource enable a\n";
    let output = run(&dir, "batch", batch.as_bytes());
    assert!(!output.status.success() && stderr(&output).contains("line 2: "), "{}", stderr(&output));
    assert_eq!(dir.text(), CIB);
}

#[test]
fn a_fence_device_takes_no_value_with_a_line_break() {
    let dir = TestDir::new();
    let message = stderr(&run(&dir, "batch", b"stonith create f fence_test 'ip=hunter2\n' --force"));
    assert!(message.contains("the value of 'ip' has a line break"), "{message}");
    assert_eq!(dir.text(), CIB);
}

#[test]
fn crm_reads_the_options_of_a_clone_without_a_keyword() {
    let dir = TestDir::new();
    let output = run(&dir, "crm -F configure load update input", b"clone c a notify=true\n");
    assert!(dir.text().contains("name=\"notify\" value=\"true\""), "{}", stderr(&output));
}

#[test]
fn a_value_cannot_forge_a_line_of_output() {
    let dir = TestDir::new();
    fs::write(dir.file(), exports::with_values(|| "x\nFORGED\r\u{9b}".to_owned(), true)).unwrap();
    fs::write(dir.0.path().join("conf"), "totem {\ncluster_name: a\n}\n").unwrap();
    for line in [
        "config",
        "status --full --corosync_conf conf",
        "resource config",
        "resource defaults config",
        "stonith config",
        "constraint config --full",
        "node attribute",
        "alert config",
        "acl config",
        "crm configure show",
    ] {
        let text = stdout(&dir, line);
        assert!(text.contains("FORGED"), "{line}: {text}");
        assert!(!text.contains("\nFORGED") && !text.contains('\r'), "{line}: {text}");
        // The XML that crm shows is exact when it does not go to a terminal.
        assert!(line.starts_with("crm") || !text.contains('\u{9b}'), "{line}: {text}");
    }
}

#[test]
fn corosync_conf_may_be_old_or_saved_by_another_editor() {
    let dir = TestDir::new();
    let show = |conf: &[u8]| {
        fs::write(dir.0.path().join("conf"), conf).unwrap();
        let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_rhapsody"));
        command
            .args(["cluster", "config", "show", "--corosync_conf"])
            .arg(dir.0.path().join("conf"))
            .output()
            .unwrap()
    };
    let old = show(
        b"\xef\xbb\xbfcompatibility: whitetank\r\n# Z\xfcrich\r\ntotem {\r\ncluster_name: shop\r\n}\r\n",
    );
    assert!(String::from_utf8_lossy(&old.stdout).contains("shop"), "{}", stderr(&old));
    let pasted = stderr(&show("totem {\n cluster_name: “shop”\n}\n".as_bytes()));
    assert!(pasted.contains("line 2") && pasted.contains("column 16 has the typographic quote"), "{pasted}");
}
