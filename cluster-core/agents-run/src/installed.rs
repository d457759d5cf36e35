//! Lists the agents on this machine, reads their metadata, and has them validate their options.
//!
//! Our own program `rhapsody-agent` provides `ocf:rhapsody:*`, and stands in for
//! `ocf:heartbeat:IPaddr2` and `Dummy` where resource-agents is not installed.

use crate::exec::{self, Command, End};
use crate::metadata::Cache;
use rhapsody_agents_catalog::{AgentName, AgentUnavailable, Agents, Metadata, Validation};
use rhapsody_host::system;
use std::collections::BTreeSet;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The suffixes of systemd unit names. A name without one is a service.
pub const UNIT_KINDS: [&str; 8] =
    [".service", ".socket", ".target", ".timer", ".path", ".mount", ".automount", ".slice"];
/// "Unit File Load Path" of systemd.unit(5). Generators make units of fstab and of Podman's quadlets.
const UNIT_PATH: [&str; 13] = [
    "/etc/systemd/system.control",
    "/run/systemd/system.control",
    "/run/systemd/transient",
    "/run/systemd/generator.early",
    system::ADMIN_UNITS,
    "/etc/systemd/system.attached",
    system::RUNTIME_UNITS,
    "/run/systemd/system.attached",
    "/run/systemd/generator",
    "/usr/local/lib/systemd/system",
    "/usr/lib/systemd/system",
    "/lib/systemd/system",
    "/run/systemd/generator.late",
];
/// Built-in OCF agents that replace missing ones of the provider heartbeat.
const STAND_INS: &[&str] = &["IPaddr2", "Dummy"];
/// All OCF types of the provider rhapsody.
pub const OWN_OCF_AGENTS: &[&str] = &["IPaddr2", "Dummy", "ServiceCheck", "NodeCheck", "Hook"];
const OWN_FENCE_AGENTS: &[&str] = &["fence_rhapsody_lab", "fence_sbd", "fence_watchdog"];
/// Built-in fence agents under their cluster-glue names. They work, but are not listed.
const OLD_FENCE_AGENTS: &[&str] = &["external/ipmi", "external/sbd", "external/stonith-helper", "meatware"];
const GLUE_PLUGINS: [&str; 2] = ["/usr/lib/stonith/plugins", "/usr/lib64/stonith/plugins"];
/// The size limit for the output of a fence device's `list`, enough for more than a hundred thousand machines.
pub const LIST_BYTES_MAX: usize = 8 << 20;
const METADATA_TIMEOUT_MS: u64 = 20_000;
const METADATA_BYTES_MAX: usize = 1 << 20;
const VALIDATE_TIMEOUT_MS: u64 = 20_000;

/// The agents that are installed on this machine.
#[derive(Debug, Clone)]
pub struct Installed {
    ocf_root: PathBuf,
    fence_directory: PathBuf,
    init_directory: PathBuf,
    unit_directories: Vec<PathBuf>,
    /// `rhapsody-agent`, which contains the built-in agents.
    built_in_program: Option<PathBuf>,
    cache: Cache,
}

impl Installed {
    /// Uses the directories of this system, and `OCF_ROOT` if it is set.
    pub fn system() -> Self {
        let ocf_root = std::env::var_os("OCF_ROOT").filter(|root| !root.is_empty());
        Installed {
            ocf_root: ocf_root.map_or_else(|| PathBuf::from("/usr/lib/ocf"), PathBuf::from),
            fence_directory: PathBuf::from("/usr/sbin"),
            init_directory: PathBuf::from(system::INIT_SCRIPTS),
            unit_directories: UNIT_PATH.map(PathBuf::from).to_vec(),
            built_in_program: find_built_in_program(),
            cache: Cache::system(),
        }
    }

    pub(crate) fn ocf_root(&self) -> &Path {
        &self.ocf_root
    }

    fn resource_d(&self) -> PathBuf {
        self.ocf_root.join("resource.d")
    }

    /// The program of an agent, and the arguments that select the agent. `None` if it is not installed.
    pub fn program(&self, name: &AgentName) -> Option<(PathBuf, Vec<String>)> {
        match (name.standard.as_str(), name.provider.as_deref()) {
            ("ocf", Some(provider)) => {
                let path = self.resource_d().join(plain_name(provider)?).join(plain_name(&name.kind)?);
                if is_program(&path) {
                    return Some((path, Vec::new()));
                }
                let is_built_in = (provider == "rhapsody" && OWN_OCF_AGENTS.contains(&name.kind.as_str()))
                    || (provider == "heartbeat" && STAND_INS.contains(&name.kind.as_str()));
                let built_in_program = self.built_in_program.clone().filter(|_| is_built_in)?;
                Some((built_in_program, vec![format!("ocf:rhapsody:{}", name.kind)]))
            }
            ("stonith", None) => {
                let path = plain_name(&name.kind).map(|kind| self.fence_directory.join(kind));
                match path.filter(|path| is_fence_agent(path)) {
                    Some(path) => Some((path, Vec::new())),
                    None => Some((
                        self.built_in_program.clone().filter(|_| is_own(&name.kind))?,
                        vec![name.kind.clone()],
                    )),
                }
            }
            ("lsb", None) => Some((self.script(&name.kind)?, Vec::new())),
            _ => None,
        }
    }

    pub(crate) fn script(&self, name: &str) -> Option<PathBuf> {
        init_script(&self.init_directory, name).filter(|path| is_program(path))
    }

    /// See [`service_script`].
    pub(crate) fn script_of_service(&self, name: &str) -> Option<PathBuf> {
        if Path::new(system::RUNTIME_UNITS).is_dir() {
            service_script(&self.init_directory, name)
        } else {
            self.script(name)
        }
    }

    fn unit(&self, name: &str) -> Option<PathBuf> {
        let kind = UNIT_KINDS.into_iter().find(|kind| name.ends_with(kind)).unwrap_or(".service");
        let name = name.strip_suffix(kind).unwrap_or(name);
        // An instance `name@instance` has a file of its own, or comes from the template `name@`.
        let template = name.split_once('@').map(|(template, _)| format!("{template}@{kind}"));
        let files = [Some(format!("{}{kind}", plain_name(name)?)), template].into_iter().flatten();
        let mut paths =
            files.flat_map(|file| self.unit_directories.iter().map(move |directory| directory.join(&file)));
        paths.find(|path| path.exists())
    }

    /// The agent's metadata, as the XML that it prints.
    pub fn metadata_text(&self, name: &AgentName) -> Result<String, String> {
        let (program, args) =
            self.program(name).ok_or_else(|| "there is no such agent on this machine".to_owned())?;
        self.run_metadata(name, &program, args)
    }

    fn run_metadata(&self, name: &AgentName, program: &Path, args: Vec<String>) -> Result<String, String> {
        let mut command = Command::new(program).timeout_ms(METADATA_TIMEOUT_MS);
        command.args = args;
        if name.is_stonith() {
            ask_fence_agent(&mut command);
        } else {
            command.args.push("meta-data".to_owned());
            command.stdout_bytes_max = METADATA_BYTES_MAX;
            command = ocf_environment(command, name, &self.ocf_root);
        }
        let finished = exec::run(&command);
        match finished.end {
            End::Exited(0) => Ok(finished.stdout),
            End::Exited(code) => Err(format!("its metadata action ended with {code}")),
            End::TimedOut => Err("its metadata action did not end in time".to_owned()),
            _ => Err("it cannot be run".to_owned()),
        }
    }

    fn sorted_names(directory: &Path) -> Vec<String> {
        let Ok(entries) = std::fs::read_dir(directory) else { return Vec::new() };
        let mut names: Vec<String> =
            entries.flatten().filter_map(|entry| entry.file_name().into_string().ok()).collect();
        names.sort_by_key(|name| name.to_lowercase());
        names
    }

    fn ocf_agents(&self) -> BTreeSet<(String, String)> {
        let mut agents = BTreeSet::new();
        let directory = self.resource_d();
        for provider in Self::sorted_names(&directory) {
            for kind in Self::sorted_names(&directory.join(&provider)) {
                // Agents' helper files are in the same directory, but are hidden or not executable.
                if !kind.starts_with('.') && is_program(&directory.join(&provider).join(&kind)) {
                    agents.insert((provider.clone(), kind));
                }
            }
        }
        if self.built_in_program.is_some() {
            for (provider, kinds) in [("rhapsody", OWN_OCF_AGENTS), ("heartbeat", STAND_INS)] {
                agents.extend(kinds.iter().map(|kind| (provider.to_owned(), (*kind).to_owned())));
            }
        }
        agents
    }

    fn services(&self) -> BTreeSet<String> {
        let mut services = BTreeSet::new();
        for directory in &self.unit_directories {
            services.extend(
                Self::sorted_names(directory)
                    .iter()
                    .filter_map(|unit| unit.strip_suffix(".service").map(str::to_owned)),
            );
        }
        services
    }
}

impl Agents for Installed {
    fn installed(&self) -> Vec<AgentName> {
        let mut agents: Vec<AgentName> = Self::sorted_names(&self.init_directory)
            .iter()
            .filter(|script| {
                is_program(&self.init_directory.join(script))
                    && *script != "README"
                    && !script.starts_with('.')
            })
            .map(|script| AgentName::new("lsb", None, script))
            .collect();
        agents.extend(
            self.ocf_agents()
                .into_iter()
                .map(|(provider, kind)| AgentName::new("ocf", Some(&provider), &kind)),
        );
        agents.extend(self.services().iter().map(|unit| AgentName::new("systemd", None, unit)));
        let fence = Self::sorted_names(&self.fence_directory);
        let mut fence: BTreeSet<String> =
            fence.into_iter().filter(|name| is_fence_agent(&self.fence_directory.join(name))).collect();
        if self.built_in_program.is_some() {
            fence.extend(OWN_FENCE_AGENTS.iter().map(|name| (*name).to_owned()));
        }
        agents.extend(fence.iter().map(|kind| AgentName::stonith(kind)));
        agents
    }

    fn standards(&self) -> Vec<String> {
        let all = ["lsb", "ocf", "service", "stonith", "systemd"];
        all.into_iter().map(str::to_owned).collect()
    }

    fn metadata(&self, name: &AgentName) -> Result<Arc<Metadata>, AgentUnavailable> {
        let missing = |reason: &str| AgentUnavailable { agent: name.to_string(), reason: reason.to_owned() };
        let service = match name.standard.as_str() {
            "systemd" => Some(self.unit(&name.kind).is_some()),
            "service" => Some(self.unit(&name.kind).is_some() || self.script(&name.kind).is_some()),
            "lsb" => Some(self.program(name).is_some()),
            _ => None,
        };
        match service {
            Some(true) => return Ok(Arc::new(service_metadata(name))),
            Some(false) => return Err(missing("there is no such service on this machine")),
            None => {}
        }
        let Some((program, args)) = self.program(name) else {
            return Err(missing("there is no such agent on this machine"));
        };
        let key = name.to_string();
        if let Some(metadata) = self.cache.get(&key, &program) {
            return Ok(Arc::new(metadata));
        }
        let text = self.run_metadata(name, &program, args).map_err(|reason| missing(&reason))?;
        let metadata = Metadata::parse(name, &text).map_err(|error| missing(&error.to_string()))?;
        self.cache.put(&key, &program, &metadata);
        Ok(Arc::new(metadata))
    }

    fn validate(&self, name: &AgentName, options: &[(String, String)]) -> Validation {
        let Some((program, args)) = self.program(name) else { return Validation::Unknown };
        validate_with(name, &program, args, &self.ocf_root, options)
    }
}

/// Runs an agent's `validate-all` with its options.
pub fn validate_with(
    name: &AgentName,
    program: &Path,
    mut args: Vec<String>,
    ocf_root: &Path,
    options: &[(String, String)],
) -> Validation {
    if options.iter().any(|(_, value)| value == crate::local_secrets::PLACEHOLDER) {
        return Validation::Unknown;
    }
    let mut command = Command::new(program).timeout_ms(VALIDATE_TIMEOUT_MS);
    // Cloud agents connect to their API to validate, and may need a proxy for that.
    let variables = crate::environment::load(&rhapsody_host::Paths::from_env());
    command.env.extend(variables.into_iter().filter(|(name, _)| name != "PATH"));
    if name.is_stonith() {
        command.stdin = Some(fence_validation_input(options));
    } else if name.standard == "ocf" {
        args.push("validate-all".to_owned());
        command = ocf_environment(command, name, ocf_root);
        for (option, value) in options.iter().filter(|(_, value)| !value.is_empty()) {
            command = command.env(format!("OCF_RESKEY_{option}"), value.clone());
        }
    } else {
        return Validation::Unknown;
    }
    command.args = args;
    let finished = exec::run(&command);
    match finished.end {
        End::Exited(0) => Validation::Valid,
        // Exit code 3 means that the agent does not implement the action.
        End::Exited(3) => Validation::Unknown,
        End::Exited(_) => {
            let reason = finished
                .exit_reason()
                .map(str::to_owned)
                .unwrap_or_else(|| finished.stderr.trim().to_owned());
            Validation::Invalid(reason)
        }
        _ => Validation::Unknown,
    }
}

/// The parameters as the agent gets them when it fences: with a target, and without those of the cluster.
fn fence_validation_input(options: &[(String, String)]) -> String {
    const TARGET: &str = "validation-target";
    let get = |name: &str| options.iter().find(|(option, value)| option == name && !value.is_empty());
    let mut text = format!("action=validate-all\nnodename={TARGET}\n");
    let argument = get("pcmk_host_argument").map_or("port", |(_, value)| value);
    let is_plug = matches!(argument, "port" | "plug");
    let has_target = if is_plug { get("port").or(get("plug")) } else { get(argument) }.is_some();
    if argument != "none" && !has_target {
        text.push_str(&format!("{argument}={TARGET}\n"));
    }
    for (option, value) in options {
        let is_ours = matches!(option.as_str(), "action" | "option") || option.starts_with("pcmk_");
        // A line break would begin another parameter, which could be an action.
        if !is_ours && !value.is_empty() && !value.contains('\n') && !option.contains('\n') {
            text.push_str(&format!("{option}={value}\n"));
        }
    }
    text
}

pub(crate) fn ocf_environment(command: Command, name: &AgentName, ocf_root: &Path) -> Command {
    command
        .env("OCF_ROOT", ocf_root.to_string_lossy())
        .env("OCF_RA_VERSION_MAJOR", "1")
        .env("OCF_RA_VERSION_MINOR", "1")
        .env("OCF_RESOURCE_TYPE", name.kind.clone())
        .env("OCF_RESOURCE_PROVIDER", name.provider.clone().unwrap_or_default())
        .env("OCF_RESOURCE_INSTANCE", "validate")
        .env("LC_ALL", "C")
}

/// Builds metadata for a service, which has none of its own, as Pacemaker does.
fn service_metadata(name: &AgentName) -> Metadata {
    let (timeout, interval, extra) = match name.standard.as_str() {
        "lsb" => ("15", "15", vec!["restart", "force-reload"]),
        _ => ("100s", "60s", Vec::new()),
    };
    let action = |kind: &str, interval: Option<&str>| rhapsody_agents_catalog::Action {
        name: kind.to_owned(),
        timeout: Some(timeout.to_owned()),
        interval: interval.map(str::to_owned),
        ..Default::default()
    };
    let mut actions = vec![action("start", None), action("stop", None), action("monitor", Some(interval))];
    actions.extend(extra.into_iter().map(|kind| action(kind, None)));
    Metadata {
        name: name.to_string(),
        shortdesc: Some(format!("service {}", name.kind)),
        longdesc: None,
        parameters: Vec::new(),
        actions,
        ocf_1_1: false,
    }
}

/// Turns the command of a fence agent into a request for its metadata.
pub fn ask_fence_agent(command: &mut Command) {
    command.args.extend(["-o".to_owned(), "metadata".to_owned()]);
    // Many custom agents read only stdin.
    command.stdin = Some("action=metadata\n".to_owned());
    command.stdout_bytes_max = METADATA_BYTES_MAX;
}

/// Whether `rhapsody-agent` is this fence agent, or runs it as a plugin of cluster-glue.
pub fn is_own(fence_agent: &str) -> bool {
    OWN_FENCE_AGENTS.contains(&fence_agent)
        || OLD_FENCE_AGENTS.contains(&fence_agent)
        || GLUE_PLUGINS.iter().any(|directory| is_glue_plugin(Path::new(directory), fence_agent))
}

fn is_glue_plugin(directory: &Path, name: &str) -> bool {
    match name.strip_prefix("external/") {
        Some(script) => plain_name(script).is_some() && is_program(&directory.join(name)),
        None => plain_name(name).is_some() && directory.join(format!("stonith2/{name}.so")).is_file(),
    }
}

/// The path that the init script `name` would have: `name` itself if it is absolute, or else a file in `directory`.
pub fn init_script(directory: &Path, name: &str) -> Option<PathBuf> {
    if name.starts_with('/') { Some(PathBuf::from(name)) } else { Some(directory.join(plain_name(name)?)) }
}

/// The init script that `service:NAME` stands for where systemd runs; `None` if it is the unit. The script goes
/// first, as in Pacemaker Explained, "System Services", with two exceptions.
pub fn service_script(directory: &Path, name: &str) -> Option<PathBuf> {
    script_before_unit(init_script(directory, name)?, name, Path::new("/"))
}

/// Returns `script`, unless the service has to be managed through its unit. `root` is `/`, except in tests.
fn script_before_unit(script: PathBuf, name: &str, root: &Path) -> Option<PathBuf> {
    let exists = |directory: &str, file: &str| {
        plain_name(name).is_some()
            && root.join(&directory[1..]).join(format!("{name}.service{file}")).exists()
    };
    // A service that was started as a unit stays one until it is stopped, because a script would not know its
    // processes.
    let runs_as_unit = exists(system::RUNTIME_UNITS, &format!(".d/{}", system::DROP_IN));
    // A script that uses the distribution's functions only calls systemctl. Units that systemd derives from scripts
    // do not count: one appears at the next reload, while the script's service runs.
    let has_unit = UNIT_PATH.iter().any(|directory| !directory.ends_with(".late") && exists(directory, ""));
    let redirects = || {
        let text = std::fs::read(&script).unwrap_or_default();
        let text = String::from_utf8_lossy(&text);
        ["/lsb/init-functions", "/init.d/functions", "/init-d-script"].iter().any(|file| text.contains(file))
    };
    let is_unit = !is_program(&script) || runs_as_unit || (has_unit && redirects());
    (!is_unit).then_some(script)
}

/// Returns `name` if it is a plain file name, which cannot lead out of its directory.
pub(crate) fn plain_name(name: &str) -> Option<&str> {
    (!name.is_empty() && !name.contains('/') && !name.contains('\0') && name != "." && name != "..")
        .then_some(name)
}

/// Whether this is a file with an execute permission.
pub fn is_program(path: &Path) -> bool {
    std::fs::metadata(path).is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
}

/// Whether a program may be run as a fence agent. Fence agents share their directory with other system programs, and
/// run as root for any user who may configure one. So the name must begin with `fence_`, and the file must be
/// writable only by root or this process's user.
pub fn is_fence_agent(path: &Path) -> bool {
    let has_prefix = path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"fence_"));
    let is_protected = |file: std::fs::Metadata| {
        let owner = file.uid();
        (owner == 0 || owner == rustix::process::geteuid().as_raw()) && file.mode() & 0o022 == 0
    };
    // Distributions ship these two without the sbd program that they need. The built-in agents are used then.
    let needs_sbd = path.ends_with("fence_sbd") || path.ends_with("fence_watchdog");
    let is_usable = !needs_sbd || is_program(&path.with_file_name("sbd"));
    has_prefix && is_usable && is_program(path) && std::fs::metadata(path).is_ok_and(is_protected)
}

/// Finds `rhapsody-agent`: next to the running program, or else in an installed location.
fn find_built_in_program() -> Option<PathBuf> {
    let sibling = std::env::current_exe()
        .ok()
        .and_then(|exe| exe.parent().map(|directory| directory.join("rhapsody-agent")));
    let installed = [
        "/usr/lib/rhapsody/rhapsody-agent",
        "/usr/bin/rhapsody-agent",
        "/usr/sbin/rhapsody-agent",
        "/usr/local/bin/rhapsody-agent",
    ];
    sibling.into_iter().chain(installed.map(PathBuf::from)).find(|path| is_program(path))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_stay_in_their_directory() {
        let agents = Installed { cache: Cache::none(), built_in_program: None, ..Installed::system() };
        for name in ["ocf:..:x", "ocf:heartbeat:../../../bin/sh", "stonith:../bin/sh"] {
            if let Ok(name) = AgentName::parse(name) {
                assert_eq!(agents.program(&name), None, "{name}");
            }
        }
    }

    #[test]
    fn only_fence_agents_are_run_as_such() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path();
        let put = |name: &str, mode: u32| {
            let path = directory.join(name);
            std::fs::write(&path, "#!/bin/sh\necho '<resource-agent name=\"x\"/>'\n").unwrap();
            std::fs::set_permissions(&path, PermissionsExt::from_mode(mode)).unwrap();
        };
        for (name, mode) in [
            ("fence_good", 0o755),
            ("fence_sbd", 0o755),
            ("bash", 0o755),
            ("fence_text", 0o644),
            ("fence_open", 0o777),
        ] {
            put(name, mode);
        }
        let agents = Installed {
            cache: Cache::none(),
            built_in_program: None,
            fence_directory: directory.to_owned(),
            ..Installed::system()
        };
        let found: Vec<String> =
            agents.installed().into_iter().filter(AgentName::is_stonith).map(|a| a.kind).collect();
        assert_eq!(found, ["fence_good"]);
        assert!(agents.metadata(&AgentName::stonith("fence_good")).is_ok());
        for name in ["bash", "fence_text", "fence_open"] {
            let name = AgentName::parse(&format!("stonith:{name}")).unwrap();
            assert!(agents.metadata(&name).is_err() && agents.program(&name).is_none(), "{name}");
        }
    }

    #[test]
    fn a_missing_agent_is_reported() {
        let agents = Installed { cache: Cache::none(), built_in_program: None, ..Installed::system() };
        let name = AgentName::parse("ocf:nobody:nothing").unwrap();
        assert!(agents.metadata(&name).unwrap_err().agent == "ocf:nobody:nothing");
        assert_eq!(agents.validate(&name, &[]), Validation::Unknown);
    }

    #[test]
    fn generated_units_and_scripts_by_path_are_found() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path();
        let below = |path: &PathBuf| directory.join(path.strip_prefix("/").unwrap());
        let system = Installed::system();
        let unit_directories = system.unit_directories.iter().map(below).collect();
        let agents = Installed { cache: Cache::none(), built_in_program: None, unit_directories, ..system };
        let script = directory.join("control").to_string_lossy().into_owned();
        for (file, standard, name) in [
            ("run/systemd/generator/srv.mount", "systemd", "srv.mount"),
            ("run/systemd/generator/crypt@data.service", "systemd", "crypt@data"),
            ("usr/local/lib/systemd/system/app@.service", "service", "app@one"),
            ("control", "lsb", &script),
        ] {
            let name = AgentName::new(standard, None, name);
            assert!(agents.metadata(&name).is_err(), "{name}");
            rhapsody_host::files::write_volatile(&directory.join(file), b"", 0o755).unwrap();
            assert!(agents.metadata(&name).is_ok(), "{name}");
        }
        assert_eq!(init_script(directory, "../control"), None);
    }

    #[test]
    fn a_service_is_its_script_unless_systemd_has_it_anyway() {
        let packaged = ". /lib/lsb/init-functions";
        for (text, file, is_script) in [
            ("", "lib/systemd/system/app.service", true),
            (packaged, "run/systemd/generator.late/app.service", true),
            (packaged, "lib/systemd/system/app.service", false),
            ("", "run/systemd/system/app.service.d/zz-rhapsody.conf", false),
        ] {
            let temp = tempfile::tempdir().unwrap();
            let root = temp.path();
            for (file, text) in [("app", text), (file, "")] {
                rhapsody_host::files::write_volatile(&root.join(file), text.as_bytes(), 0o755).unwrap();
            }
            assert_eq!(
                script_before_unit(root.join("app"), "app", root).is_some(),
                is_script,
                "{text} {file}"
            );
        }
    }

    #[test]
    fn a_fence_agent_validates_with_a_target() {
        for (name, value, rest) in [
            ("pcmk_host_map", "n1:a", "port=validation-target\n"),
            ("plug", "7", "plug=7\n"),
            ("pcmk_host_argument", "uuid", "uuid=validation-target\n"),
            ("pcmk_host_argument", "none", ""),
            ("ip", "a\naction=off", "port=validation-target\n"),
        ] {
            let input = fence_validation_input(&[(name.to_owned(), value.to_owned())]);
            assert_eq!(input, format!("action=validate-all\nnodename=validation-target\n{rest}"));
        }
    }

    #[test]
    fn plugins_of_cluster_glue_are_found_in_their_directory() {
        let temp = tempfile::tempdir().unwrap();
        let directory = temp.path();
        for file in ["external/ssh", "stonith2/null.so", "other"] {
            rhapsody_host::files::write_volatile(&directory.join(file), b"", 0o755).unwrap();
        }
        let found =
            ["external/ssh", "null", "ssh", "external/../other"].map(|name| is_glue_plugin(directory, name));
        assert_eq!(found, [true, true, false, false]);
    }
}
