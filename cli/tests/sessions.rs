//! Replays the command line sessions in `tests/sessions/`, and compares the output with the recorded one.
//!
//! A session starts with an empty CIB. Its lines are:
//!
//! - `cib: NAME`: continue with that CIB from the directory `cibs`
//! - `as: NAME`: run the following commands under that program name
//! - `$ command`: run a command with `-f`, or without it for `% command`; `EDITOR=program` may precede either
//! - `< text`: a line of the command's standard input
//! - the command's stdout, then `! text` for each line of stderr, then `? code` if the exit code is not 0
//! - `> text`: a line that the CIB file must contain afterwards
//! - `= file`: the current content of another file follows
//!
//! `UPDATE=1` rewrites the files with the actual output. Review the differences afterwards.

#[path = "help/completion.rs"]
mod completion;
#[path = "help/examples.rs"]
mod help_examples;

use std::fmt::Write;
use std::fs;
use std::io::Write as _;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const EMPTY: &str = r#"<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config/>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources/>
    <constraints/>
  </configuration>
  <status/>
</cib>
"#;

/// Splits a command line at spaces, except inside single quotes.
fn words(line: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut quoted = false;
    let mut begun = false;
    for c in line.chars() {
        match c {
            '\'' => {
                quoted = !quoted;
                begun = true;
            }
            ' ' if !quoted => {
                if begun {
                    words.push(String::new());
                }
                begun = false;
            }
            c => {
                words.last_mut().unwrap().push(c);
                begun = true;
            }
        }
    }
    if !begun {
        words.pop();
    }
    words
}

/// Masks the random part in the names of the editor's temporary files.
fn without_random_names(text: &str) -> String {
    for name in ["FOLDER/cib-", "FOLDER/corosync-"] {
        if let Some((before, after)) = text.split_once(name) {
            return format!(
                "{before}{name}RANDOM{}",
                after.trim_start_matches(|c: char| c.is_ascii_hexdigit())
            );
        }
    }
    text.to_owned()
}

fn sessions() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/sessions")
}

fn play(name: &str, text: &str, directory: &Path) -> String {
    let cib = directory.join("cib.xml");
    fs::write(&cib, EMPTY).unwrap();
    let agents = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/agents");
    let (mut played, mut program) = (String::new(), "rhapsody");
    let mut lines = text.lines().peekable();
    while let Some(line) = lines.next() {
        if line.starts_with('#') {
            let _ = writeln!(played, "{line}");
            continue;
        }
        if let Some(name) = line.strip_prefix("as: ") {
            program = name;
            let _ = writeln!(played, "{line}");
            continue;
        }
        if let Some(name) = line.strip_prefix("cib: ") {
            fs::copy(sessions().join("cibs").join(name), &cib).unwrap();
            let _ = writeln!(played, "{line}");
            continue;
        }
        if let Some(wanted) = line.strip_prefix("> ") {
            // These lines are expectations, so they are only checked and never regenerated.
            let found = fs::read_to_string(&cib).unwrap();
            let wanted = wanted.trim();
            assert!(
                found.lines().any(|there| there.trim() == wanted),
                "{name}: the file does not hold {wanted}\n{found}"
            );
            let _ = writeln!(played, "{line}");
            continue;
        }
        let shown = |bytes: &[u8]| {
            let text = String::from_utf8_lossy(bytes).replace(&*directory.to_string_lossy(), "FOLDER");
            without_random_names(&text)
        };
        if let Some(file) = line.strip_prefix("= ") {
            let found = fs::read(directory.join(file));
            let _ = writeln!(played, "{line}");
            played.push_str(&found.map_or("there is no such file\n".to_owned(), |text| shown(&text)));
            continue;
        }
        let with_editor = line.strip_prefix("EDITOR=").and_then(|rest| rest.split_once(['$', '%']));
        let (variable, typed) = match with_editor {
            Some((value, _)) => {
                (Some(value.trim().trim_matches('\'')), line["EDITOR=".len() + value.len()..].to_owned())
            }
            None => (None, line.to_owned()),
        };
        let (command, on_file) = match (typed.strip_prefix("$ "), typed.strip_prefix("% ")) {
            (Some(command), _) => (command, true),
            (_, Some(command)) => (command, false),
            _ => continue,
        };
        let mut input = String::new();
        while let Some(line) = lines.next_if(|next| next.starts_with('<')) {
            let _ = writeln!(input, "{}", line[1..].strip_prefix(' ').unwrap_or(&line[1..]));
        }
        let mut child = Command::new(env!("CARGO_BIN_EXE_rhapsody"))
            .arg0(program)
            .args(on_file.then_some(["-f".as_ref(), cib.as_os_str()]).into_iter().flatten())
            .args(words(command))
            .current_dir(directory)
            .env_clear()
            .env("PATH", "/usr/bin:/bin")
            .envs(variable.map(|value| ("EDITOR", value)))
            .env("TMPDIR", directory)
            .env("CIB_shadow_dir", directory)
            .env("RHAPSODY_AGENTS_DIR", &agents)
            .env("RHAPSODY_SETTING_corosync_conf_file", "")
            .env("RHAPSODY_SETTING_corosync_uidgid_dir", directory)
            .env("RHAPSODY_SETTING_pcsd_known_hosts_location", "")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        // A command that does not read its input may have exited already.
        let _ = child.stdin.take().unwrap().write_all(input.as_bytes());
        let output = child.wait_with_output().unwrap();
        let _ = writeln!(played, "{line}");
        for line in input.lines() {
            let _ = writeln!(played, "{}", format!("< {line}").trim_end());
        }
        played.push_str(&shown(&output.stdout));
        for line in shown(&output.stderr).lines() {
            let _ = writeln!(played, "{}", format!("! {line}").trim_end());
        }
        match output.status.code() {
            Some(0) => {}
            code => {
                let _ = writeln!(played, "? {}", code.map_or("signal".to_owned(), |code| code.to_string()));
            }
        }
    }
    played
}

#[test]
#[ignore = "needs root: make test-system"]
fn sessions_play_as_written() {
    let sessions = sessions();
    let mut files: Vec<_> = fs::read_dir(&sessions)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.is_file())
        .collect();
    files.sort();
    assert!(!files.is_empty());
    let mut wrong = Vec::new();
    for path in files {
        let text = fs::read_to_string(&path).unwrap();
        let name = path.file_name().unwrap().to_string_lossy().into_owned();
        let directory = tempfile::tempdir().unwrap();
        let played = play(&name, &text, directory.path());
        if played != text {
            if std::env::var_os("UPDATE").is_some() {
                fs::write(&path, &played).unwrap();
            }
            wrong.push(format!("--- {name}, it came back as:\n{played}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
