//! Finds the faults for which the unit of a new resource is refused. Unlike the check, it reports only what is certain.

use super::calls::{self, Call};
use super::commands::Commands;
use super::data::may_keep_data;
use super::options::covered_paths;
use super::{Calls, Container, script_of};
use crate::host::Host;
use crate::programs;
use crate::unit::unit_name;
use rhapsody_engine::systemd;
use rhapsody_readiness::{Candidate, text};
use rhapsody_reports::conditions::{Condition, Kind};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// None of these ends a container.
const PLAIN_PROGRAMS: [&str; 8] = ["rm", "rmdir", "true", "echo", "logger", "sleep", "touch", "umount"];
/// MongoDB's image declares this volume, which only the configuration server of a sharded cluster writes.
const MONGO_CONFIG_VOLUME: &str = "/data/configdb";

#[derive(Default, Serialize, Deserialize)]
pub struct Harms {
    pub found: Vec<Condition>,
    /// Why a fact could not be read.
    pub unknown: BTreeSet<String>,
}

/// Examines the host's candidates, none of which need be running.
pub fn find(host: &Host) -> Harms {
    let mut harms = Harms::default();
    for candidate in &host.candidates {
        match host.commands().get(&candidate.id) {
            Some(commands) => harms.add(host, candidate, commands),
            None => _ = harms.unknown.insert("systemd has not shown the unit".to_owned()),
        }
    }
    harms
}

impl Harms {
    fn add(&mut self, host: &Host, candidate: &Candidate, commands: &Commands) {
        let Some(container) = Container::of(host, candidate) else { return };
        // After a power cut, Docker counts its containers as failed. Podman restarts none for `on-failure` at a boot.
        let acts_at_boot = |policy: &String| !container.is_podman || !policy.starts_with("on-failure");
        let restarts = container.options.restart_policy.as_ref().is_some_and(acts_at_boot);
        let is_service = commands.start.iter().any(|line| runs_the_service(line, &script_of(host, line)));
        let is_certain = |doubt: &Condition| match doubt.kind {
            Kind::ContainerOutlives => is_service && shows_all_cleanup(commands),
            Kind::ContainerRestarts => restarts,
            _ => false,
        };
        let doubts = container.doubts(candidate).into_iter().filter(is_certain);
        self.found.extend(doubts.map(|doubt| match doubt.kind {
            Kind::ContainerRestarts => doubt.fix(container.policy_fix.clone()),
            _ => doubt,
        }));
        if !is_service {
            return;
        }
        let mut paths = container.options.anonymous;
        for call in
            Calls::read(host, commands).start.iter().filter(|call| !(call.is_podman && commands.is_rootless))
        {
            paths.extend(self.uncovered_volumes(call));
        }
        paths.retain(|path| may_keep_data(path));
        if let Some(first) = paths.first().cloned() {
            let text = format!(
                "The container of {} has an anonymous volume at {}, so a restart or a move loses the data there",
                unit_name(candidate),
                text::list(paths)
            );
            let fix =
                format!("mount a directory that moves with the service, as with '-v /srv/data:{first}'");
            self.found.push(Kind::LocalData.says(text).of(&candidate.id).fix(fix));
        }
    }

    /// The volumes that the call's image declares, and at which it mounts nothing. An image that the node lacks has none.
    fn uncovered_volumes(&mut self, call: &Call) -> Vec<String> {
        let (Some(image), Some(covered)) = (call.image(), covered_paths(call)) else { return Vec::new() };
        // A query must not start Docker's daemon.
        if !call.is_podman && !systemd::is_active("docker.service") {
            return Vec::new();
        }
        let runtime = if call.is_podman { "podman" } else { "docker" };
        let options = ["image", "inspect", "--format", "{{json .Config.Volumes}}"];
        let Some(output) = programs::output(runtime, &options, [&image.to_owned()]) else {
            self.unknown.insert(format!("{runtime} has not shown the image {image}"));
            return Vec::new();
        };
        let volumes: BTreeMap<String, serde::de::IgnoredAny> =
            serde_json::from_str(&output).unwrap_or_default();
        volumes
            .into_keys()
            .filter(|path| path != MONGO_CONFIG_VOLUME || call.has_word("--configsvr"))
            .filter(|path| !covered.iter().any(|it| Path::new(it) == Path::new(path)))
            .collect()
    }
}

/// Whether the command starts a container that goes on, as opposed to a job that ends before the real service begins.
/// A script with a trap may end its container in any way.
fn runs_the_service(line: &str, script: &str) -> bool {
    let text = if script.is_empty() { line.to_owned() } else { script.replace("\\\n", " ") };
    let is_command = |part: &&str| !part.trim().is_empty() && !part.trim_start().starts_with('#');
    let last = text.lines().rfind(is_command).and_then(|line| line.split([';', '&']).rfind(is_command));
    let is_direct = line.split_whitespace().next().is_some_and(calls::is_runtime);
    let last = if is_direct { line } else { last.unwrap_or_default() };
    let goes_on = calls::in_command(last).iter().any(Call::starts)
        || calls::in_script(&text).iter().any(|call| call.starts() && call.detaches());
    goes_on && !text.split_whitespace().any(|word| word.trim_start_matches(['"', '\'']) == "trap")
}

/// Whether nothing in `ExecStopPost` can end a container unseen, as a helper program or a variable could.
fn shows_all_cleanup(commands: &Commands) -> bool {
    let is_known = |line: &String| {
        let program = line.split_whitespace().next().unwrap_or_default();
        let is_plain = PLAIN_PROGRAMS.iter().any(|name| Path::new(program).ends_with(name));
        is_plain || (calls::is_runtime(program) && !line.contains('$'))
    };
    commands.after_stop.iter().all(is_known)
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_scheduler::config::Agent;

    /// The kinds of harm of a unit with `KillMode=none`. Its images are not looked up.
    fn harms(start: &str, after_stop: &str, kills_leftovers: bool) -> Vec<Kind> {
        let commands = Commands {
            start: vec![start.to_owned()],
            after_stop: after_stop.lines().map(str::to_owned).collect(),
            spares_processes: true,
            is_rootless: true,
            ..Commands::default()
        };
        let agent = Agent { class: "systemd".into(), provider: None, name: "svc".into() };
        let candidate = Candidate {
            id: "svc".to_owned(),
            agent,
            parameters: Vec::new(),
            meta: Vec::new(),
            is_single: true,
        };
        let commands = BTreeMap::from([("svc".to_owned(), commands)]).into();
        let host = Host { commands, candidates: vec![candidate], kills_leftovers, ..Host::default() };
        find(&host).found.iter().map(|it| it.kind).collect()
    }

    #[test]
    fn only_a_certain_harm_is_found() {
        let removes = "podman rm -f a";
        for (start, after_stop, expected) in [
            ("podman run --name a i", "", &[Kind::ContainerOutlives][..]),
            ("podman run --name a i", "/bin/rm /run/a.pid\npodman rm -f b", &[Kind::ContainerOutlives]),
            ("podman run --name a i", removes, &[]),
            ("podman run --name a i", "/opt/cleanup", &[]),
            ("/bin/sh -c exec podman run i", "", &[Kind::ContainerOutlives]),
            ("/bin/sh -c podman run --rm migrate; exec /opt/serve", "", &[]),
            ("/bin/sh -c trap end TERM; podman run i", "", &[]),
            ("podman run --restart=always i", removes, &[Kind::ContainerRestarts]),
            ("podman run --restart=on-failure i", removes, &[]),
            ("docker run --restart=on-failure:3 i", "docker rm -f a", &[Kind::ContainerRestarts]),
            ("podman run -v /data i", removes, &[Kind::LocalData]),
            ("podman run -v /var/cache/a -v /app/node_modules i serve -v /data", removes, &[]),
        ] {
            assert_eq!(harms(start, after_stop, true), expected, "{start}; {after_stop}");
        }
    }

    #[test]
    fn a_container_in_the_cgroup_ends_if_the_engine_kills_leftovers() {
        let found = [true, false].map(|kills| harms("podman run --cgroups=split i", "", kills));
        assert_eq!(found, [vec![], vec![Kind::ContainerOutlives]]);
    }
}
