//! Runs shell commands on the nodes of a lab, and checks their results.

use super::{Cluster, Output};
use crate::until;
use std::io::Write;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// How long `shows` waits.
const SHOWS_TIMEOUT: Duration = Duration::from_secs(60);

impl Cluster {
    /// Runs a shell command line on a node, whatever its exit code.
    pub fn on(&self, node: &str, command: &str) -> Output {
        Output::capture(&mut self.shell(node, command))
    }

    /// Runs a shell command line that must succeed, and returns its stdout.
    pub fn ok(&self, node: &str, command: &str) -> String {
        let output = self.on(node, command);
        assert_eq!(output.code, 0, "{node}# {command}\n{}", output.all());
        output.stdout
    }

    /// Runs a command that must exit with 1 and print all of `fragments` to stderr.
    pub fn refused(&self, node: &str, command: &str, fragments: &[&str]) -> Output {
        let output = self.on(node, command);
        assert_eq!(output.code, 1, "{node}# {command}\n{}", output.all());
        let stderr = &output.stderr;
        for fragment in fragments {
            assert!(stderr.contains(fragment), "{node}# {command}\nno {fragment:?} in: {stderr}");
        }
        output
    }

    /// Waits until a command prints all of `fragments` in this order. Any white space counts as one blank.
    pub fn shows(&self, node: &str, command: &str, fragments: &[&str]) {
        until(&format!("{node}# {command}"), SHOWS_TIMEOUT, || {
            find_in_order(&self.on(node, command).all(), fragments)
        });
    }

    /// Runs a shell command line that must succeed, with `input` as its standard input.
    pub fn types(&self, node: &str, command: &str, input: &str) {
        let mut child = self.shell(node, command).stdin(Stdio::piped()).spawn().expect("lab exec starts");
        // Ignore a broken pipe: the command may not read its input.
        let _ = write_and_close_stdin(&mut child, input.as_bytes());
        assert!(child.wait().expect("lab exec ends").success(), "{node}# {command}");
    }

    /// Writes a file in a node.
    pub fn write(&self, node: &str, path: &str, content: impl AsRef<[u8]>) {
        let mut cat = self.shell(node, &format!("cat > {path}"));
        let mut child = cat.stdin(Stdio::piped()).spawn().expect("lab exec starts");
        write_and_close_stdin(&mut child, content.as_ref()).expect("the node takes the file");
        assert!(child.wait().expect("lab exec ends").success(), "write {path} on {node}");
    }

    /// Installs the OCF agent `PROVIDER/NAME` until the node boots again. A node without systemd shares `/usr` with the
    /// machine, so it first gets its own copy of the agents.
    pub fn install_agent(&self, node: &str, name: &str, script: &str) {
        let agents = "/usr/lib/ocf/resource.d";
        self.write(node, "/run/agent", script);
        self.ok(
            node,
            &format!("test -d /run/ocf || {{ cp -a {agents} /run/ocf && mount --bind /run/ocf {agents}; }}"),
        );
        self.ok(node, &format!("install -D /run/agent /run/ocf/{name}"));
    }

    /// Starts a shell command line on a node, with its stdout piped.
    pub fn spawn(&self, node: &str, command: &str) -> Child {
        self.shell(node, command)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .spawn()
            .expect("lab exec starts")
    }

    fn shell(&self, node: &str, command: &str) -> Command {
        let mut process = Command::new(&self.program);
        process.args(["lab", "exec", "--name", &self.name, node, "--", "sh", "-c", command]);
        process
    }
}

fn write_and_close_stdin(child: &mut Child, input: &[u8]) -> std::io::Result<()> {
    child.stdin.take().expect("stdin is piped").write_all(input)
}

/// Fails with a message about the first fragment that `output` lacks after the previous one.
fn find_in_order(output: &str, fragments: &[&str]) -> Result<(), String> {
    let normalized = output.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut rest = normalized.as_str();
    for fragment in fragments {
        let Some((_, after)) = rest.split_once(fragment) else {
            return Err(format!("no {fragment:?} in:\n{output}"));
        };
        rest = after;
    }
    Ok(())
}
