//! Gives the commands that we print to our own program: those of messages, the help, the manual and the log.

mod logged;
mod printed;

use serde_json::{Value, json};
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, Sender, channel};

fn tree() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

/// An empty directory with recorded agents, and a pcsd that only notes the requests.
struct Sandbox {
    root: tempfile::TempDir,
    requests: Receiver<Value>,
    /// The commands that act without pcsd.
    direct: Vec<String>,
}

impl Sandbox {
    fn new() -> Sandbox {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir_all(root.path().join("run/rhapsody")).unwrap();
        let listener = UnixListener::bind(root.path().join("run/rhapsody/pcsd.sock")).unwrap();
        let (sender, requests) = channel();
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let _ = serve(&stream, &sender);
            }
        });
        let page = fs::read_to_string(tree().join("docs/reference/remote-commands.md")).unwrap();
        let on_the_node =
            page.split_once("must be typed on the node").unwrap().1.split('`').skip(1).step_by(2);
        let direct = on_the_node.chain(["host", "client", "booth"]).map(str::to_owned).collect();
        Sandbox { root, requests, direct }
    }

    /// Whether the command could reach beyond the sandbox, or would not end.
    fn could_escape(&self, words: &[String]) -> bool {
        let options = ["-f", "--corosync_conf", "--host", "--follow"];
        self.direct.iter().any(|command| words.join(" ").starts_with(command))
            || words.first().is_some_and(|word| word.starts_with('-'))
            || words.iter().any(|word| options.iter().any(|option| word.starts_with(option)))
    }

    /// Returns the command's stdout, its stderr, and its first request that was not answered.
    fn run(&self, words: &[String]) -> (String, String, Option<Value>) {
        let output = Command::new(env!("CARGO_BIN_EXE_rhapsody"))
            .args(words)
            .current_dir(&self.root)
            .env_clear()
            .envs(["HOME", "RHAPSODY_ROOT"].map(|name| (name, self.root.path())))
            .env("RHAPSODY_AGENTS_DIR", tree().join("cli/tests/agents"))
            .stdin(Stdio::null())
            .output()
            .unwrap();
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let requests: Vec<Value> = self.requests.try_iter().collect();
        (text(&output.stdout), text(&output.stderr), requests.first().cloned())
    }
}

/// Answers the one read that many commands make before they parse their arguments, and refuses all else.
fn serve(mut stream: &UnixStream, requests: &Sender<Value>) -> Option<()> {
    let mut reader = BufReader::new(stream);
    let head: Vec<String> =
        (&mut reader).lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
    let length =
        head.iter().find_map(|line| line.to_lowercase().strip_prefix("content-length: ")?.parse().ok())?;
    let request: Value = serde_json::from_reader(reader.take(length)).ok()?;
    let (status, body) = if request["command_name"] == "resource.get_configured_resources" {
        let task = json!({
            "task_ident": "1", "command": request, "reports": [], "state": "FINISHED", "task_finish_type": "SUCCESS",
            "result": {"primitives": [], "clones": [], "groups": [], "bundles": []},
        });
        ("200 OK", task.to_string())
    } else {
        requests.send(request).ok()?;
        ("503 Service Unavailable", String::new())
    };
    write!(stream, "HTTP/1.1 {status}\r\nContent-Length: {}\r\n\r\n{body}", body.len()).ok()
}

/// The words of a line's first command, without its redirections.
fn split(line: &str) -> Vec<String> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    let mut characters = line.chars();
    while let Some(next) = characters.next() {
        match (quote, next) {
            (Some(open), _) if open == next => quote = None,
            (None, '\'' | '"') => {
                quote = Some(next);
                word.get_or_insert_default();
            }
            (None | Some('"'), '\\') => word.get_or_insert_default().extend(characters.next()),
            (None, ' ' | '\n') => words.extend(word.take()),
            (None, '|' | ';' | '&' | '<' | '>' | ')') => break,
            (None, '#') if word.is_none() => break,
            _ => word.get_or_insert_default().push(next),
        }
    }
    words.extend(word);
    words
}
