//! The commands with which systemd starts and stops the units.

use crate::programs;
use crate::unit::unit_name;
use rhapsody_readiness::Candidate;
use std::collections::BTreeMap;

const PROPERTIES: &str = "--property=Id,ExecStartPre,ExecStart,ExecStartPost,ExecStop,ExecStopPost,KillMode,\
    User,WorkingDirectory";

#[derive(Default)]
pub struct Commands {
    pub start: Vec<String>,
    /// Those of `ExecStartPre` and `ExecStartPost`.
    pub around_start: Vec<String>,
    pub stop: Vec<String>,
    pub after_stop: Vec<String>,
    pub directory: String,
    /// A stop does not kill all processes of the unit's cgroup.
    pub spares_processes: bool,
    /// They do not run as root, so Podman has other images for them.
    pub is_rootless: bool,
}

pub fn is_unit(candidate: &Candidate) -> bool {
    ["systemd", "service"].contains(&candidate.agent.class.as_str())
}

/// The commands of each resource that is a unit, by the resource's id.
pub fn read(candidates: &[Candidate]) -> BTreeMap<String, Commands> {
    let candidates: Vec<&Candidate> = candidates.iter().filter(|it| is_unit(it)).collect();
    let names: Vec<String> = candidates.iter().map(|candidate| unit_name(candidate)).collect();
    let all = parse(&programs::output("systemctl", &["show", PROPERTIES], &names).unwrap_or_default());
    // They are matched by position.
    if all.len() != candidates.len() {
        return BTreeMap::new();
    }
    candidates.iter().map(|candidate| candidate.id.clone()).zip(all).collect()
}

/// A command may have several lines, also empty ones. So only the empty line after `Id`, which follows the commands,
/// ends a unit.
fn parse(output: &str) -> Vec<Commands> {
    let (mut all, mut unit, mut has_id) = (Vec::new(), Commands::default(), false);
    let mut lines = output.lines().chain([""]);
    while let Some(line) = lines.next() {
        if line.is_empty() && std::mem::take(&mut has_id) {
            all.push(std::mem::take(&mut unit));
        }
        let Some((name, value)) = line.split_once('=') else { continue };
        let mut command = || {
            let mut text = value.split_once("argv[]=")?.1.to_owned();
            while !text.contains(" ; ignore_errors=") {
                text = format!("{text}\n{}", lines.next()?);
            }
            Some(text.rsplit_once(" ; ignore_errors=")?.0.to_owned())
        };
        match name {
            "Id" => has_id = true,
            "ExecStart" => unit.start.extend(command()),
            "ExecStartPre" | "ExecStartPost" => unit.around_start.extend(command()),
            "ExecStop" => unit.stop.extend(command()),
            "ExecStopPost" => unit.after_stop.extend(command()),
            // systemd marks a directory that may be missing with `!`.
            "WorkingDirectory" => unit.directory = value.trim_start_matches(['!', '-']).to_owned(),
            "KillMode" => unit.spares_processes = ["none", "process"].contains(&value),
            "User" => unit.is_rootless = !["", "root", "0"].contains(&value),
            _ => {}
        }
    }
    all
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_empty_line_in_a_command_ends_no_unit() {
        let all = super::parse(
            "ExecStart={ path=/bin/sh ; argv[]=/bin/sh -c a\n\nId=b ; ignore_errors=no ; pid=0 }\nId=a.service\n\n\
             ExecStopPost={ path=/b ; argv[]=/b c ; ignore_errors=yes ; pid=0 }\nKillMode=none\nId=b.service\n",
        );
        let [first, second] = &all[..] else { panic!("{} units", all.len()) };
        assert_eq!(first.start, ["/bin/sh -c a\n\nId=b"]);
        assert_eq!((&second.after_stop[..], second.spares_processes), (&["/b c".to_owned()][..], true));
    }

    #[test]
    fn any_text_has_at_most_one_unit_for_each_id() {
        let pieces = ["Id=", "ExecStart=", "argv[]=", " ; ignore_errors=", "\n", "\n\n", "é"];
        for text in crate::random_texts(&pieces) {
            assert!(super::parse(&text).len() <= text.matches("Id=").count(), "{text}");
        }
    }
}
