//! Sends the probes and the requests of a diagnosis, through `rhapsody-agent`.

use crate::app::{App, agent_surroundings};
use rhapsody_agents_catalog::AgentName;
use rhapsody_agents_run::by_hand::Call;
use rhapsody_agents_run::surroundings;
use rhapsody_inspect::diagnosis::tools::{in_parallel, output_of};
use rhapsody_inspect::reader::{Miss, Reader};
use rhapsody_ops::resource::check::SERVICE_CHECK;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::time::Instant;

const SURVEY_TIMEOUT_MS: u64 = 4000;
/// A shorter attempt would fail on a sound service.
const ATTEMPT_MIN_MS: u64 = 300;
/// The agent limits its attempt itself. This is the time that it gets beyond that.
const AGENT_MARGIN_MS: u64 = 2000;

/// The output of `rhapsody-agent survey-address`, where the fields are described.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Survey {
    pub macs: BTreeSet<String>,
    pub interface: Option<String>,
    pub is_on_loopback: bool,
    pub is_link_down: bool,
    pub answers: Option<Vec<Answer>>,
    pub obstacle: Option<String>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Answer {
    pub mac: String,
    pub is_proxy: bool,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Check {
    pub id: String,
    pub parameters: Vec<(String, String)>,
}

/// The output of a health check's action `repeat`, where the fields are described.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Attempt {
    pub port: u16,
    pub is_elsewhere: bool,
    pub names_address: bool,
    pub failure: Option<String>,
    pub status: Option<u16>,
    pub is_cut_short: bool,
    pub expiry_s: Option<u64>,
}

impl Attempt {
    /// Whether the server has sent a response or a certificate.
    pub fn is_connected(&self) -> bool {
        self.status.is_some() || self.expiry_s.is_some()
    }
}

#[derive(Serialize, Deserialize)]
pub struct Visit {
    pub survey: Survey,
    pub attempts: Vec<Result<Attempt, String>>,
}

pub fn survey(ip: IpAddr, probes_always: bool) -> Result<Survey, String> {
    let agent = surroundings::program("rhapsody-agent").ok_or("rhapsody-agent is not installed")?;
    let when = if probes_always { "always" } else { "if-assigned" };
    let arguments = vec!["survey-address".to_owned(), ip.to_string(), when.to_owned()];
    serde_json::from_str(&output_of(agent, arguments, SURVEY_TIMEOUT_MS)?).map_err(|error| error.to_string())
}

pub fn visit(
    app: &App,
    ip: IpAddr,
    holder_macs: &BTreeSet<String>,
    checks: &[Check],
    avoided: &[String],
    end: Instant,
) -> Result<Visit, String> {
    let survey = survey(ip, true)?;
    // A request may carry credentials, and a stranger must get none.
    let attempts = if survey.answers.iter().flatten().all(|answer| holder_macs.contains(&answer.mac)) {
        repeat(app, checks, Some(ip), avoided, end)
    } else {
        let reason = format!("nothing was sent to {ip}, because an unknown machine answers for it");
        checks.iter().map(|_| Err(reason.clone())).collect()
    };
    Ok(Visit { survey, attempts })
}

/// Makes one attempt of each check, against `at` or else against this node.
pub fn repeat(
    app: &App,
    checks: &[Check],
    at: Option<IpAddr>,
    avoided: &[String],
    end: Instant,
) -> Vec<Result<Attempt, String>> {
    let attempts = in_parallel(checks, |check| attempt(app, check, at, avoided, end));
    attempts.into_iter().map(|it| it.unwrap_or_else(|| Err("its thread has failed".to_owned()))).collect()
}

fn attempt(
    app: &App,
    check: &Check,
    at: Option<IpAddr>,
    avoided: &[String],
    end: Instant,
) -> Result<Attempt, String> {
    if let Some((_, path)) = check.parameters.iter().find(|(name, _)| name == "ca_file") {
        match Reader::new(avoided).entry(path) {
            Ok(_) => {}
            Err(Miss::Avoided(_)) => return Err(format!("{path} is on a file system of the cluster")),
            Err(_) => return Err(format!("{path} cannot be read there")),
        }
    }
    let time_ms = end.saturating_duration_since(Instant::now()).as_millis() as u64;
    if time_ms < ATTEMPT_MIN_MS {
        return Err("no time was left".to_owned());
    }
    let mut meta = vec![("repeat_ms".to_owned(), time_ms.to_string())];
    meta.extend(at.map(|ip| ("repeat_at".to_owned(), ip.to_string())));
    let finished = AgentName::parse(SERVICE_CHECK).ok().and_then(|agent| {
        app.agents.call(&Call {
            agent: &agent,
            action: "repeat",
            instance: &check.id,
            options: &check.parameters,
            meta: &meta,
            timeout_ms: time_ms + AGENT_MARGIN_MS,
            surroundings: &agent_surroundings(&app.paths),
        })
    });
    let finished = finished.ok_or("the node lacks the agent")?;
    serde_json::from_str(&finished.stdout)
        .map_err(|_| finished.exit_reason().unwrap_or("the agent has failed").to_owned())
}
