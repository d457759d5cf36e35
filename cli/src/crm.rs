//! `crm`: connects the `rhapsody_crm` crate, which implements crmsh's language, to the CIB and to this program's
//! commands.

mod secrets;

use crate::compat::exit::{Exit, Outcome, Problem};
use crate::compat::store::Store;
use crate::failure::Failure;
use crate::live::known_hosts::{Destination, Host};
use crate::live::{Live, PORT};
use crate::{compat, target_conf, target_file};
use rhapsody_agents_catalog::Agents;
use rhapsody_api::report::Level;
use rhapsody_api::task::{TaskFinish, TaskResult};
use rhapsody_cib::Cib;
use rhapsody_crm::{Input, Node, Sbd};
use rhapsody_engine::link_addresses::ServiceAddresses;
use rhapsody_host::Paths;
use rhapsody_ops::Call;
use rhapsody_ops::property::set::risk_of_quorum_policy;
use rhapsody_rest as rest;
use rhapsody_rest::Nothing;
use rhapsody_rest::daemons::{sbd_devices, sbd_settings};
use rhapsody_rest::files::ConfOf;
use rhapsody_rest::hosts::{AcceptToken, Change};
use rhapsody_rest::journal::InputOf;
use rhapsody_rest::resource::Removed;
use rhapsody_rest::secrets::{DeleteSecret, SecretName, SetSecret};
use rhapsody_watchdog::disk::Disk;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::net::UdpSocket;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

/// Runs crm's command line. If `file` is given, it replaces the live cluster, as `CIB_file` does.
pub fn run(file: Option<&str>, words: &[String]) -> u8 {
    let file = file.map(PathBuf::from).or_else(cib_file);
    let mut host = LocalHost { file: file.clone(), live: file, agents: target_file::agents() };
    rhapsody_crm::run(words, &mut host)
}

/// The entry point when the program is called as `crm`.
pub fn tool(words: &[String]) -> Outcome {
    match run(None, words) {
        0 => Ok(Exit::Ok),
        _ => Err(Problem::new(Exit::Error, "")),
    }
}

fn cib_file() -> Option<PathBuf> {
    std::env::var_os("CIB_file").filter(|file| !file.is_empty()).map(PathBuf::from)
}

/// The limit for stopping resources. pcsd's own timeout is shorter.
const STOP_TIMEOUT: Duration = Duration::from_secs(2 * 60 * 60);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);

struct LocalHost {
    /// The CIB file that commands act on: a shadow copy, or the file in `live`.
    file: Option<PathBuf>,
    /// The file that replaces the live cluster while no shadow copy is in use. `None` means the real cluster.
    live: Option<PathBuf>,
    agents: Box<dyn Agents>,
}

impl LocalHost {
    fn store(&self) -> Result<Store, String> {
        match &self.file {
            Some(file) => Ok(Store::File(file.clone())),
            None => Store::open("crm").map_err(|problem| problem.text),
        }
    }

    /// Runs a command in the local pcsd and prints its reports.
    fn run_on_cluster<R: Serialize, T: DeserializeOwned>(
        &self,
        call: Call<R, T>,
        request: &R,
        timeout: Duration,
    ) -> Result<T, String> {
        if let Some(file) = &self.live {
            return Err(format!("{} is a CIB file; this command needs a live cluster", file.display()));
        }
        run_in_pcsd(&Live::local().map_err(|error| error.to_string())?, call, request, timeout)
    }

    /// Copies the secrets of renamed resources to their new names. Returns the old names that can be deleted after the
    /// change.
    fn copy_secrets(&self, before: &Cib, after: &Cib) -> Result<Vec<SecretName>, String> {
        let mut unused = Vec::new();
        for (old, SecretName { resource, parameter }) in secrets::renamed(before, after) {
            let failed =
                |error| format!("cannot move the secret '{}' of '{}': {error}", old.parameter, old.resource);
            let value = self.run_on_cluster(rest::SECRET_GET, &old, REQUEST_TIMEOUT).map_err(failed)?;
            let copy = SetSecret { resource, parameter, value, files_only: true };
            self.run_on_cluster(rest::SECRET_SET, &copy, REQUEST_TIMEOUT).map_err(failed)?;
            unused.extend((!secrets::is_in_use(before, &old)).then_some(old));
        }
        Ok(unused)
    }

    /// Runs this program as a child process with `CIB_file` set, for tools that read that variable themselves.
    fn run_child(&self, words: &[&str], stdout: Stdio) -> u8 {
        let program = std::env::current_exe().unwrap_or_else(|_| PathBuf::from("rhapsody"));
        let file = self.file.as_deref().unwrap_or(Path::new(""));
        match Command::new(&program).args(words).env("CIB_file", file).stdout(stdout).status() {
            Ok(status) => status.code().and_then(|code| u8::try_from(code).ok()).unwrap_or(1),
            Err(error) => {
                eprintln!("ERROR: {} cannot be run: {error}", program.display());
                1
            }
        }
    }
}

/// Runs a command in pcsd, prints its reports and returns its result.
fn run_in_pcsd<R: Serialize, T: DeserializeOwned>(
    live: &Live,
    call: Call<R, T>,
    request: &R,
    timeout: Duration,
) -> Result<T, String> {
    let task = live.run_for(call, request, timeout).map_err(|error| error.to_string())?;
    call.answer(result_of(call.name, task)?)
}

fn result_of(command: &str, task: TaskResult) -> Result<Value, String> {
    for report in &task.reports {
        let text = &report.message.message;
        match report.severity.level {
            Level::Info => rhapsody_crm::say::info(text),
            Level::Warning => rhapsody_crm::say::warning(text),
            Level::Error => return Err(text.clone()),
            _ => {}
        }
    }
    match task.task_finish_type {
        TaskFinish::Success => Ok(task.result),
        _ => Err(format!("'{command}' did not finish; the log of rhapsody-pcsd has more")),
    }
}

impl rhapsody_crm::Host for LocalHost {
    fn sbd(&mut self) -> Result<Sbd, String> {
        let states = self.run_on_cluster(rest::SBD_STATUS, &Nothing {}, REQUEST_TIMEOUT)?;
        if states.values().all(|state| state.enabled != Some(true)) {
            return Err("sbd is not enabled; 'rhapsody stonith sbd enable' sets it up".to_owned());
        }
        let mut sbd =
            Sbd { in_use: states.values().any(|state| state.running != Some(false)), ..Sbd::default() };
        for (index, (node, text)) in
            self.run_on_cluster(rest::SBD_CONFIG, &Nothing {}, REQUEST_TIMEOUT)?.into_iter().enumerate()
        {
            let settings =
                sbd_settings(&text.ok_or_else(|| format!("cannot read the sbd configuration of {node}"))?);
            if index > 0 && sbd.disks != sbd_devices(&settings) {
                return Err(
                    "the nodes have different paths for their disks; use 'rhapsody stonith sbd enable'"
                        .to_owned(),
                );
            }
            sbd.disks = sbd_devices(&settings);
            sbd.watchdogs.extend(settings.get("SBD_WATCHDOG_DEV").map(|path| (node, path.clone())));
        }
        // A failed disk is the usual reason to add or remove one.
        if let Some(header) = sbd.disks.iter().find_map(|path| Disk::open(path).ok()?.header().ok()) {
            let header_timeouts = header.timeouts;
            let named = [
                ("watchdog", header_timeouts.watchdog_s),
                ("allocate", header_timeouts.allocate_s),
                ("loop", header_timeouts.loop_s),
                ("msgwait", header_timeouts.msgwait_s),
            ];
            sbd.timeouts = named.map(|(name, seconds)| (format!("{name}-timeout"), seconds)).into();
        }
        Ok(sbd)
    }

    fn objections(&self, before: &Cib, after: &Cib) -> Vec<String> {
        if self.file().is_some() {
            return Vec::new();
        }
        let conflicts = ServiceAddresses::only_in(after, before).conflicts(&rhapsody_host::Paths::from_env());
        conflicts.into_iter().map(|conflict| conflict.message).collect()
    }

    fn read(&mut self) -> Result<Cib, String> {
        self.store()?.cib().map_err(|problem| problem.text)
    }

    fn write(&mut self, change: &dyn Fn(&Cib) -> Result<Cib, String>) -> Result<(), String> {
        // For a live cluster, `Store::change` itself warns of a risky quorum policy.
        let is_file = self.file.is_some();
        let unused_secrets = std::cell::RefCell::new(Vec::new());
        let change = |cib: &mut Cib| {
            let failed = |text| Problem::new(Exit::Error, text);
            let after = change(cib).map_err(failed)?;
            if !is_file {
                unused_secrets.replace(self.copy_secrets(cib, &after).map_err(failed)?);
            }
            let before = std::mem::replace(cib, after);
            let policy = cib.property("no-quorum-policy");
            let changed = is_file && policy != before.property("no-quorum-policy");
            Ok(changed.then(|| risk_of_quorum_policy(cib, policy)).flatten())
        };
        let risk = self.store()?.change(change).map_err(|problem| problem.text)?;
        if let Some(risk) = risk {
            rhapsody_crm::say::warning(risk.message);
        }
        for SecretName { resource, parameter } in unused_secrets.take() {
            let request = DeleteSecret { resource, parameter, files_only: true };
            if let Err(error) = self.run_on_cluster(rest::SECRET_DELETE, &request, REQUEST_TIMEOUT) {
                rhapsody_crm::say::warning(format!(
                    "a secret of '{}' is left behind: {error}",
                    request.resource
                ));
            }
        }
        Ok(())
    }

    fn stop(&mut self, resources: &[&str]) -> Result<(), String> {
        let ids = resources.iter().map(|id| (*id).to_owned()).collect();
        self.run_on_cluster(rest::RESOURCE_STOP_BEFORE_REMOVAL, &Removed { ids }, STOP_TIMEOUT)
    }

    fn inputs(&mut self) -> Result<Vec<Input>, String> {
        let by_node = self.run_on_cluster(rest::TRANSITIONS, &Nothing {}, REQUEST_TIMEOUT)?;
        let mut inputs = Vec::new();
        for (node, names) in by_node {
            for (name, at_ms) in names {
                inputs.push(Input { node: node.clone(), name, at_ms });
            }
        }
        Ok(inputs)
    }

    fn input(&mut self, input: &Input) -> Result<String, String> {
        let request = InputOf { node: Some(input.node.clone()), name: input.name.clone() };
        self.run_on_cluster(rest::TRANSITION_INPUT, &request, REQUEST_TIMEOUT)
    }

    fn unpack(&self, file: &Path) -> Result<String, String> {
        crate::commands::simulate::read_file(file)
    }

    fn nodes(&mut self) -> Result<Vec<Node>, String> {
        let conf = target_conf::of_this_host().map_err(|failure| match failure {
            Failure::Message(text) => text,
            _ => "corosync.conf cannot be read".to_owned(),
        })?;
        let conf = conf.ok_or("this host is in no cluster: there is no corosync.conf")?;
        let node = |node: rhapsody_conf::Node| {
            let addresses: Vec<String> = node.addresses.into_iter().map(|(_, address)| address).collect();
            // A socket can be bound only to an address of this machine.
            let is_here = addresses.iter().any(|address| UdpSocket::bind((address.as_str(), 0)).is_ok());
            Node { name: node.name, addresses, is_here }
        };
        Ok(conf.settings().nodes.into_iter().map(node).collect())
    }

    fn machine(&self) -> String {
        rustix::system::uname().nodename().to_string_lossy().into_owned()
    }

    fn introduce(&mut self, name: &str, addresses: &[String], at: Option<&str>) -> Result<(), String> {
        let text = |error: &dyn std::fmt::Display| error.to_string();
        let path = Paths::from_env().pcsd("pcsd.crt");
        let certificate = CertificateDer::from_pem_file(&path).map_err(|error| {
            format!("cannot read {}: {error}; does rhapsody-pcsd run here?", path.display())
        })?;
        let mut random = [0u8; 32];
        getrandom::fill(&mut random).map_err(|error| format!("there are no random numbers: {error}"))?;
        let token = rhapsody_tls::hex(&random);
        let local = Live::local().map_err(|error| text(&error))?;
        run_in_pcsd(&local, rest::PCSD_ACCEPT_TOKEN, &AcceptToken { token: token.clone() }, REQUEST_TIMEOUT)?;
        let peer = at.map_or_else(Live::local, Live::host).map_err(|error| text(&error))?;
        let dest_list = addresses.iter().map(|addr| Destination { addr: addr.clone(), port: PORT }).collect();
        let cert_sha256 = Some(rhapsody_tls::fingerprint(&certificate));
        let host = Host { dest_list, token, cert_sha256 };
        let change = Change { hosts_to_add: [(name.to_owned(), host)].into(), ..Change::default() };
        run_in_pcsd(&peer, rest::AUTH_KNOWN_HOSTS_CHANGE, &change, REQUEST_TIMEOUT)
    }

    fn corosync_conf(&mut self, node: &str) -> Result<String, String> {
        self.run_on_cluster(rest::CLUSTER_COROSYNC, &ConfOf { node: Some(node.to_owned()) }, REQUEST_TIMEOUT)
    }

    fn agents(&self) -> &dyn Agents {
        &*self.agents
    }

    fn command(&mut self, words: &[&str]) -> u8 {
        let mut line: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
        if let Some(file) = self.file.as_ref().filter(|_| words.first() != Some(&"simulate")) {
            line.splice(0..0, ["-f".to_owned(), file.to_string_lossy().into_owned()]);
        }
        crate::run(line)
    }

    fn tool(&mut self, name: &str, words: &[&str]) -> u8 {
        if self.file != cib_file() {
            return self.run_child(&[&["tools", name], words].concat(), Stdio::inherit());
        }
        let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
        compat::run(name, &words).unwrap_or(1)
    }

    fn quietly(&mut self, name: &str, words: &[&str]) -> u8 {
        self.run_child(&[&["tools", name], words].concat(), Stdio::null())
    }

    fn file(&self) -> Option<PathBuf> {
        self.file.clone()
    }

    fn act_on(&mut self, file: Option<&Path>) {
        self.file = file.map(Path::to_owned).or_else(|| self.live.clone());
    }

    fn local_node(&mut self) -> Result<String, String> {
        self.store()?.local_node().map_err(|problem| problem.text)
    }
}
