//! Finds check scripts that stop keepalived. Many do so to give the addresses up, and then exit with 0.

use super::files;
use super::model::{Check, Node};
use rhapsody_text::input::{self, Kind};
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::Path;

/// The programs in these directories come from packages, and need no warning if this machine lacks them.
const PACKAGE_DIRECTORIES: [&str; 5] = ["/bin", "/sbin", "/usr/bin", "/usr/sbin", "/usr/lib"];

/// The warnings about the scripts that a node tracks. `main` is its keepalived.conf.
pub fn warnings(node: &Node, main: &Path) -> BTreeSet<String> {
    let checks = node.groups.iter().flat_map(|group| &group.tracked).map(|tracked| &tracked.check);
    checks.filter_map(|check| warning(check, main)).collect()
}

fn warning(check: &Check, main: &Path) -> Option<String> {
    let (name, command) = (&check.name, check.parameters.get("command")?);
    let mut texts = vec![command.clone()];
    let mut unread = None;
    // The script is the program itself, or an argument of an interpreter.
    let words =
        command.split([' ', '\t', '\'', '"', ';']).enumerate().filter(|(_, word)| word.starts_with('/'));
    for (index, word) in words {
        let path = Path::new(word);
        let is_packaged = PACKAGE_DIRECTORIES.iter().any(|directory| path.starts_with(directory));
        let is_script = word.ends_with(".sh") || word.ends_with(".py");
        match files::locate(main, path)
            .filter(|_| !path.starts_with("/proc"))
            .map(|path| input::file(path, Kind::Settings))
        {
            Some(Ok(text)) => texts.push(text),
            // This is a compiled program.
            Some(Err(error)) if matches!(error.kind(), ErrorKind::InvalidData | ErrorKind::FileTooLarge) => {}
            _ if is_script || (index == 0 && !is_packaged) => unread = Some(word),
            _ => {}
        }
    }
    let advice = "That moves no address here; it must exit with an error instead.";
    if texts.iter().flat_map(|text| text.lines()).any(stops_keepalived) {
        return Some(format!("The check script {name} stops keepalived. {advice}"));
    }
    unread.map(|path| {
        format!(
            "The check script {path} cannot be read on this machine. See whether it ends keepalived. {advice}"
        )
    })
}

/// Whether a line of a script has a command that names keepalived, and stops, restarts or kills something.
fn stops_keepalived(line: &str) -> bool {
    let line = line.split(" #").next().filter(|line| !line.trim_start().starts_with('#')).unwrap_or_default();
    let ends_something = |text: &str| {
        let words: Vec<&str> = text.split(|c: char| !c.is_alphanumeric() && c != '-').collect();
        // The signal 0 only tests for a process.
        let kills =
            words.iter().any(|word| ["kill", "killall", "pkill"].contains(word)) && !words.contains(&"-0");
        kills || words.iter().any(|word| ["stop", "restart"].contains(word))
    };
    // Paths in the directory /etc/keepalived name other things.
    let line = line.replace("/etc/keepalived/", "");
    let commands = line.split("||").flat_map(|part| part.split([';', '&']));
    commands.into_iter().any(|command| command.contains("keepalived") && ends_something(command))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_usual_ways_to_stop_keepalived_are_found() {
        for line in [
            "  systemctl stop keepalived.service",
            "pidof nginx || /etc/init.d/keepalived stop",
            "service keepalived restart; exit 0",
            "kill -9 $(cat /run/keepalived.pid)",
            "ps ax | grep keepalived | xargs /bin/kill",
            "subprocess.run(['pkill', 'keepalived'])",
        ] {
            assert!(stops_keepalived(line), "{line}");
        }
        for line in [
            "# systemctl stop keepalived",
            "exit 1 # stop keepalived",
            "killall -0 keepalived",
            "test ! -e /etc/keepalived/stop",
            "systemctl restart nginx; logger -t keepalived again",
        ] {
            assert!(!stops_keepalived(line), "{line}");
        }
    }
}
