//! Decides where a command goes: by an option, by `RHAPSODY_HOST`, by the stored choice, or else to this machine.

use super::here::{self, Machine};
use super::memory::Memory;
use super::remote::Source;
use super::{LiveError, Remote, contexts, environment};
use rhapsody_host::Paths;
use rhapsody_host::default_host::VARIABLE;
use std::env::var_os;
use std::sync::OnceLock;

const NO_LOGIN: &str = "this machine is not a cluster node, and you have not logged in to any\n\
    Type `rhapsody host auth NODE... -u hacluster` with the names of the nodes, and then `rhapsody context use CLUSTER`\n\
    With an API token, give `--host NODE`; to work on a file instead, use `-f FILE`";

/// The hosts of the command that the user has typed. It is not set for `pcs`, `crm` and the tools.
static TYPED: OnceLock<Option<Remote>> = OnceLock::new();

/// What a command line says about its cluster.
#[derive(Clone, Copy)]
pub struct Selection<'a> {
    /// The value of `--host`.
    pub host: Option<&'a str>,
    /// The value of `--context`.
    pub context: Option<&'a str>,
    /// Whether the variable and the stored choice apply. They do not with `-f`, or for `crm` and the tools.
    pub has_defaults: bool,
}

impl Selection<'_> {
    /// Returns `None` for this machine. No host is asked. An error is kept until the first request, so that the
    /// commands which repair it still work.
    pub fn remote(self) -> Option<Remote> {
        let unusable = |source, reason: &str| Some(Remote::unusable(source, reason.to_owned()));
        match (self.host, self.context) {
            (Some(_), Some(_)) => unusable(Source::ContextOption, "give only one of --host and --context"),
            (Some(_), None) => Remote::new(self.host, None),
            (None, Some(name)) => match Memory::load().and_then(|memory| contexts::find(&memory, name)) {
                Ok(context) => Some(Remote::of_context(Source::ContextOption, context)),
                Err(error) => unusable(Source::ContextOption, &error.to_string()),
            },
            _ if !self.has_defaults || !environment::applies() => None,
            _ if var_os(VARIABLE).is_some_and(|value| value.is_empty()) && environment::has_token() => {
                let reason =
                    "RHAPSODY_HOST is empty, but a token is set; name the hosts there, or give --host";
                unusable(Source::Variable, reason)
            }
            // In this order a node does not touch the home directory, which may hang.
            _ if why_no_stored_choice().is_some() || !Memory::exists() => {
                Remote::new(None, environment::default_hosts().as_deref())
            }
            _ => stored_choice().unwrap_or_else(|error| unusable(Source::StoredChoice, &error.to_string())),
        }
    }

    /// Like [`Selection::remote`], for a command that is about to run. An unknown context is sought among the hosts.
    pub fn for_command(self) -> Option<Remote> {
        if self
            .context
            .is_some_and(|name| Memory::load().is_ok_and(|memory| memory.context_named(name).is_none()))
        {
            // The selection reports any error.
            let _ = contexts::refresh();
        }
        let remote = self.remote();
        if self.has_defaults && environment::applies() {
            TYPED.get_or_init(|| remote.clone());
        }
        remote
    }
}

fn stored_choice() -> Result<Option<Remote>, LiveError> {
    let memory = Memory::load()?;
    let Some(chosen) = &memory.chosen else { return Ok(None) };
    let context =
        memory.choice.as_ref().and_then(|choice| memory.context(choice.context)).ok_or_else(|| {
            LiveError::Unusable(format!(
                "{}; 'rhapsody context unset' ends that choice\n{}",
                contexts::ended(&memory, "the chosen cluster", chosen),
                contexts::advice(&memory)
            ))
        })?;
    Ok(Some(Remote::of_context(Source::StoredChoice, context).only_reading(why_no_changes(&memory))))
}

/// Why the stored choice is only for reads here. A node loses its corosync.conf with its cluster, and the next command
/// must not reach the cluster that was chosen on a workstation with the same home directory.
pub fn why_no_changes(memory: &Memory) -> Option<String> {
    let origin = match &memory.choice.as_ref()?.machine {
        Some(machine) if *machine == Machine::this() => return None,
        Some(machine) => format!("was made on another machine ({})", machine.name.escape_debug()),
        None => "does not say where it was made".to_owned(),
    };
    here::has_daemon().then(|| format!("this machine has rhapsody-pcsd, and the stored choice {origin}"))
}

/// Why no stored choice ever applies on this machine.
pub fn why_no_choice_here() -> Option<&'static str> {
    let paths = Paths::from_env();
    // Debian's package of Corosync comes with this file.
    let is_sample = || {
        rhapsody_engine::corosync_conf::on_disk(&paths).into_result().ok().flatten().is_some_and(|conf| {
            let nodes = crate::target::conf_file::node_names(&conf);
            conf.get("totem", "cluster_name") == Some("debian")
                && matches!(&nodes[..], [node] if node.addresses == ["127.0.0.1"])
        })
    };
    if paths.corosync_conf().try_exists().unwrap_or(true) && (paths.pcsd_socket().exists() || !is_sample()) {
        return Some("this machine has a cluster's corosync.conf");
    }
    var_os("RHAPSODY_LAB_HOME")
        .filter(|home| var_os("HOME").as_ref() == Some(home))
        .map(|_| "this machine is a node of a lab")
}

/// Why the stored choice does not apply to this process.
pub fn why_no_stored_choice() -> Option<&'static str> {
    why_no_choice_here()
        .or(var_os(VARIABLE).map(|_| "RHAPSODY_HOST is set"))
        .or(environment::has_token().then_some("an API token is set"))
        .or(var_os("RHAPSODY_USE_SOCKET").map(|_| "RHAPSODY_USE_SOCKET is set"))
}

/// The line that names the cluster before a question, unless that is this machine's.
pub fn heading() -> Result<Option<String>, LiveError> {
    TYPED.get().and_then(Option::as_ref).map_or(Ok(None), Remote::heading)
}

/// On a workstation, replaces the advice about a local pcsd by the user's contexts.
pub fn with_contexts(error: LiveError) -> LiveError {
    let lacks_pcsd = matches!(error, LiveError::NotRoot | LiveError::NotRunning { .. });
    if !lacks_pcsd || TYPED.get().is_none() || why_no_choice_here().is_some() {
        return error;
    }
    let mut memory = match Memory::load() {
        Ok(memory) if memory.logins.known_hosts.is_empty() && here::has_daemon() => return error,
        Ok(memory) if memory.logins.known_hosts.is_empty() => {
            return LiveError::Unusable(NO_LOGIN.to_owned());
        }
        Ok(memory) => memory,
        Err(unreadable) => return LiveError::Unusable(format!("{error}\n{unreadable}")),
    };
    if memory.logins.known_hosts.keys().any(|host| memory.cluster_of(host).is_none()) {
        memory = contexts::refresh().map_or(memory, |(fresh, _)| fresh);
    }
    let reason = why_no_stored_choice().map(|reason| format!("; no stored choice applies, because {reason}"));
    LiveError::Unusable(format!(
        "no cluster is chosen{}\n{}",
        reason.unwrap_or_default(),
        contexts::advice(&memory)
    ))
}
