//! Judges a unit that runs a container: whether a stop ends the container, and whether anything else starts it.
//!
//! Only [`harms`] calls a runtime, because a query of Docker's socket can start the daemon and its containers.

mod calls;
pub mod commands;
pub mod data;
pub mod harms;
mod mount_table;
mod options;
mod policies;

use super::files::parent;
use super::host::Host;
use super::processes;
use super::unit::{unit_name, wants_leftovers_killed};
use calls::Call;
use commands::Commands;
use options::Options;
use rhapsody_readiness::Candidate;
use rhapsody_reports::conditions::{Advice, Condition, Kind};

/// Only this much of a unit's script is read.
const SCRIPT_BYTES_MAX: u64 = 64 << 10;
/// Without `-f`, Compose reads the first of these that exists, and then its override file.
const COMPOSE_FILES: [&str; 4] = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];

/// The containers of one unit.
pub struct Container {
    is_podman: bool,
    /// Their processes are in the unit's cgroup, and so are known to be the service's.
    pub is_inside: bool,
    ending: Ending,
    /// The command that would end them.
    removal: String,
    pub options: Options,
    /// The change that takes the restart policy away.
    policy_fix: String,
    pub compose_files: Vec<String>,
    /// The start fails if the source of a mount is missing. Docker creates it, and another command of the unit may.
    pub needs_sources: bool,
}

/// When the unit ends its containers.
#[derive(Debug, Clone, Copy, PartialEq)]
enum Ending {
    Always,
    /// systemd skips `ExecStop` if the start or the main process has failed, also with `RemainAfterExit=yes`.
    UnlessFailed,
    Never,
}

/// The calls of a runtime that a unit makes.
#[derive(Default)]
struct Calls {
    /// Those that create or start a container of the service.
    start: Vec<Call>,
    stop: Vec<Call>,
    after_stop: Vec<Call>,
}

impl Container {
    /// Returns `None` unless the resource is a unit that runs a container. It need not be running.
    pub fn of(host: &Host, candidate: &Candidate) -> Option<Container> {
        let (id, unknown) = (&candidate.id, Commands::default());
        let commands = commands::is_unit(candidate).then(|| host.commands().get(id).unwrap_or(&unknown))?;
        let service = host.services.get(id);
        let pids = || service.iter().flat_map(|service| service.pids.iter().copied());
        // A client further down is a job of some other program, such as a build server.
        let leading: Vec<u32> = service.iter().flat_map(|service| host.processes.leading(service)).collect();
        let mut calls = Calls::read(host, commands);
        let mut directory = commands.directory.clone();
        for &pid in leading.iter().filter(|pid| processes::shares_root(**pid)) {
            for call in
                calls::in_command(&processes::arguments(pid).join(" ")).into_iter().filter(Call::starts)
            {
                directory = processes::link(pid, "cwd").unwrap_or(directory);
                calls.start.push(call);
            }
        }
        let has_conmon = leading.iter().any(|pid| host.processes.name(*pid) == "conmon");
        if !has_conmon && !calls.start.iter().any(Call::starts) {
            return None;
        }

        let (unit, starts) = (unit_name(candidate), &calls.start);
        let contained: Vec<u32> = pids().filter(|pid| processes::is_contained(*pid)).collect();
        let is_podman = has_conmon || starts.iter().all(|call| call.is_podman);
        let is_inside = match contained.is_empty() {
            true => !starts.is_empty() && starts.iter().all(Call::stays_in_cgroup),
            false => is_podman && contained.iter().all(|pid| host.processes.is_in_unit(*pid, &unit)),
        };
        let is_emptied =
            !commands.spares_processes || (host.kills_leftovers && wants_leftovers_killed(candidate));
        let mut container = Container {
            is_podman,
            is_inside,
            ending: calls.ending(is_inside && is_emptied),
            removal: calls.removal(is_podman),
            options: Options::default(),
            policy_fix: "remove the policy on every node".to_owned(),
            compose_files: Vec::new(),
            needs_sources: is_podman
                && commands.around_start.is_empty()
                && commands.start.iter().all(|line| line.split(' ').next().is_some_and(calls::is_runtime))
                && !starts.iter().any(|call| call.is_compose),
        };
        starts.iter().for_each(|call| container.add_options(host, call, &directory));
        if is_inside && !contained.is_empty() {
            let first = contained.iter().filter(|pid| !contained.contains(&host.processes.parent(**pid)));
            container.options.mounts.clear();
            first.for_each(|pid| data::add_mounts_of(host, id, *pid, &mut container.options));
        }
        Some(container)
    }

    fn add_options(&mut self, host: &Host, call: &Call, directory: &str) {
        let absolute = |name: &str| match name.starts_with('/') {
            true => name.to_owned(),
            false => format!("{}/{name}", directory.trim_end_matches('/')),
        };
        for path in call.pod_files().map(absolute) {
            if let Some(policy) = host.reader.comparable(&path).and_then(|text| policies::of_pods(&text)) {
                self.options.add_policy(Some(policy));
                self.policy_fix = format!("give each pod in {path} 'restartPolicy: Never' on every node");
            }
        }
        if !call.is_compose {
            return self.options.add_call(call, directory);
        }
        let mut files: Vec<String> = call.compose_files().map(absolute).collect();
        if files.is_empty() {
            let usual = COMPOSE_FILES.map(absolute).into_iter().find(|path| host.reader.entry(path).is_ok());
            let stem = usual.as_ref().and_then(|path| path.rsplit_once('.')).map(|(stem, _)| stem.to_owned());
            files.extend(usual);
            files.extend(
                stem.iter().flat_map(|stem| ["yaml", "yml"].map(|end| format!("{stem}.override.{end}"))),
            );
        }
        let mut project = policies::Compose::default();
        for path in &files {
            if let Some(text) = host.reader.comparable(path) {
                self.options.add_compose_file(&text, parent(&files[0]));
                project.add_file(&text);
                self.compose_files.push(path.clone());
            }
        }
        self.options.add_policy(project.policy());
    }

    /// The findings that leave no spare proven.
    pub fn doubts(&self, candidate: &Candidate) -> Vec<Condition> {
        let (id, unit) = (&candidate.id, unit_name(candidate));
        let mut doubts = Vec::new();
        if self.ending != Ending::Always {
            let twice = if candidate.is_single { "on two nodes" } else { "after its stop" };
            let text = match self.ending {
                Ending::UnlessFailed => format!(
                    "Only ExecStop of {unit} ends its container, and systemd skips that if the start fails or the \
                     main process is killed, so {id} can run {twice}"
                ),
                _ => format!(
                    "systemd does not kill the container of {unit}, and no command of the unit ends it, so {id} \
                     can run {twice}"
                ),
            };
            let fix = format!("add 'ExecStopPost={}' to the unit on every node", self.removal);
            doubts.push(Kind::ContainerOutlives.says(text).of(id).fix(fix));
        }
        if let Some(policy) = &self.options.restart_policy {
            let text = format!(
                "The container of {unit} has the restart policy '{policy}', so it can start without the cluster, \
                 as at a boot"
            );
            let fix = format!("{}, and restart {id} at a quiet time", self.policy_fix);
            doubts.push(Kind::ContainerRestarts.says(text).of(id).fix(fix));
        }
        if !self.is_inside {
            let text = format!(
                "The container of {id} runs outside the cgroup of {unit}, so the check cannot see all that its \
                 processes use and write"
            );
            let found = Kind::ContainerUnseen.says(text).of(id);
            let accept = format!("rhapsody cluster check acknowledge {} REASON", found.id());
            let remedy = match self.is_podman {
                true => "give 'podman run' the option --cgroups=split and the unit 'Delegate=yes', or run",
                false => "see that its data move with it and that every node has its image, and run",
            };
            doubts.push(found.fix(Advice::after(remedy, accept)));
        }
        doubts
    }
}

impl Calls {
    fn read(host: &Host, commands: &Commands) -> Calls {
        let of = |lines: &[String]| -> Vec<Call> {
            let in_line = |line: &String| [calls::in_command(line), calls::in_script(&script_of(host, line))];
            lines.iter().flat_map(in_line).flatten().collect()
        };
        let mut start = of(&commands.start);
        start.retain(|call| call.starts() || call.creates());
        // A container that runs in the foreground there has ended when the unit is up.
        let stays = |call: &Call| call.creates() || (call.starts() && call.detaches());
        start.extend(of(&commands.around_start).into_iter().filter(stays));
        Calls { start, stop: of(&commands.stop), after_stop: of(&commands.after_stop) }
    }

    fn names(&self) -> impl Iterator<Item = &str> {
        self.start.iter().flat_map(|call| call.values(&["--name"]))
    }

    fn ending(&self, ends_with_cgroup: bool) -> Ending {
        let is_ours =
            |call: &&Call| self.names().next().is_none() || self.names().any(|name| call.may_mean(name));
        let end = |calls: &[Call]| calls.iter().filter(is_ours).any(Call::ends);
        if ends_with_cgroup || end(&self.after_stop) {
            Ending::Always
        } else if end(&self.stop) {
            Ending::UnlessFailed
        } else {
            Ending::Never
        }
    }

    fn removal(&self, is_podman: bool) -> String {
        match self.start.iter().find(|call| call.is_compose) {
            Some(call) => call.with_verb("down"),
            None => {
                let program = if is_podman { "podman" } else { "docker" };
                let is_kept = !self.start.iter().any(Call::runs);
                let verb = if is_kept && !self.start.is_empty() { "stop" } else { "rm -f" };
                format!("-{program} {verb} {}", self.names().next().unwrap_or("NAME"))
            }
        }
    }
}

/// The text of the shell script that a command line runs, or nothing.
fn script_of(host: &Host, line: &str) -> String {
    let is_shell = |word: &str| word.ends_with("sh") && !word.ends_with(".sh");
    let mut words = line.split_whitespace().peekable();
    let has_shell = words.next_if(|word| is_shell(word)).is_some();
    let path =
        words.find(|word| !word.starts_with('-')).filter(|it| it.starts_with('/') && !calls::is_runtime(it));
    let bytes = path.and_then(|path| host.reader.head(path, SCRIPT_BYTES_MAX)).unwrap_or_default();
    let text = String::from_utf8_lossy(&bytes);
    let interpreter = text.lines().next().and_then(|line| line.strip_prefix("#!")).unwrap_or_default();
    let is_script = interpreter.split_whitespace().any(is_shell) || (has_shell && !text.contains('\0'));
    if is_script { text.into_owned() } else { String::new() }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ending(start: &str, stop: &str, after_stop: &str) -> Ending {
        let [start, stop, after_stop] = [start, stop, after_stop].map(calls::in_command);
        let is_inside = start.iter().all(Call::stays_in_cgroup);
        Calls { start, stop, after_stop }.ending(is_inside)
    }

    #[test]
    fn a_container_ends_with_its_cgroup_or_by_a_command_that_always_runs() {
        for (start, stop, after_stop, expected) in [
            ("podman run --cgroups=split i", "", "", Ending::Always),
            ("podman run --cgroups=no-conmon i", "", "", Ending::Never),
            ("docker run --name a i", "", "docker rm -f a", Ending::Always),
            ("docker run --name a i", "", "docker rm -f ${NAME}", Ending::Always),
            ("docker run --name a i", "", "docker rm -f b", Ending::Never),
            ("docker run --name a i", "", "docker rm a", Ending::Never),
            ("docker run --name a i", "docker stop a", "", Ending::UnlessFailed),
            ("docker compose up", "", "docker compose down", Ending::Always),
            ("docker compose up -d", "docker compose down", "", Ending::UnlessFailed),
            ("docker compose up", "", "", Ending::Never),
        ] {
            let found = ending(start, stop, after_stop);
            assert_eq!(found, expected, "{start}; {stop}; {after_stop}");
        }
    }
}
