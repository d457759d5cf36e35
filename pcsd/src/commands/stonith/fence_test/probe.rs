//! Asks the fence devices about their targets, from the members that would fence them.

use super::{Facts, sbd};
use crate::app::App;
use crate::commands::access::hosts::warn_unreachable;
use crate::commands::{cib, cluster};
use crate::detectors::probes::fencings::boots;
use crate::local::cluster_files;
use crate::peers;
use crate::run::{Ctx, Done};
use futures_util::{StreamExt, stream};
use rhapsody_agents_catalog::AgentName;
use rhapsody_agents_run::fence_query::{Query, QueryError, Reply};
use rhapsody_agents_run::local_secrets;
use rhapsody_agents_run::permit::Permit;
use rhapsody_cib::{ClusterOptions, secrets};
use rhapsody_fencing::agents::{Agent, parse_list};
use rhapsody_fencing::bans::is_banned;
use rhapsody_fencing::devices::{self, Check, Device};
use rhapsody_host::Process;
use rhapsody_requests::STONITH_TEST_PART;
use rhapsody_requests::fencing::{DeviceProbe, ProbeDevices, ProbeResult, Probed};
use std::time::{Duration, Instant};

/// Once this many members have received a response from a device about a target, no further member queries it.
const RESPONSES_WANTED: usize = 2;
const CONCURRENT_DEVICES: usize = 8;
/// The timeout for all queries of one member.
const MEMBER_TIMEOUT: Duration = Duration::from_secs(300);
/// The reason why a device is skipped; see [`Facts::may_query`].
pub(super) const MAY_DISTURB_MONITOR: &str = "a query could make Pacemaker's monitor of the device fail";
const RETRY_PAUSE: Duration = Duration::from_secs(1);
const REASON_CHARS_MAX: usize = 300;

/// Has the members query the devices, and adds the results to `facts`. They do so one after the other, because many
/// devices accept one connection at a time.
pub(super) async fn query_from_members(ctx: &Ctx, facts: &mut Facts, targets: &[String]) {
    for member in facts.members.clone() {
        let request = request_for(facts, &member, targets);
        if request.targets.is_empty() || ctx.reports.is_abandoned() {
            continue;
        }
        match query_member(ctx, &member, request).await {
            Some(response) => facts.probes.extend(response.probes),
            None => facts.unreachable.push(member),
        }
    }
}

/// Selects the devices and targets that this member should query.
pub(super) fn request_for(facts: &Facts, member: &str, targets: &[String]) -> ProbeDevices {
    let mut request = ProbeDevices::default();
    for target in targets.iter().filter(|target| *target != member) {
        let levels = facts.levels(target);
        for device in &facts.devices {
            if sbd::is_watchdog(device) || !facts.may_query(device) {
                continue;
            }
            let responses = facts
                .probes_of(&device.id, target)
                .filter(|probe| !matches!(probe.result, ProbeResult::Failed(_)));
            if levels.iter().flatten().any(|used| used.device == device.id)
                && responses.count() < RESPONSES_WANTED
                && !is_banned(&facts.cib, &device.id, member, facts.now)
            {
                request.targets.entry(device.id.clone()).or_default().push(target.clone());
            }
        }
    }
    request
}

/// Has one member run the queries. Returns `None` if it does not respond.
pub(super) async fn query_member(ctx: &Ctx, member: &str, request: ProbeDevices) -> Option<Probed> {
    if member == cluster_files::own_name(&ctx.app) {
        return query_locally(ctx, request).await.ok();
    }
    let names = [member.to_owned()];
    let timeout = ctx.request_timeout(MEMBER_TIMEOUT);
    let responses = peers::call_all(&ctx.app, &names, STONITH_TEST_PART, &request, &ctx.user, timeout).await;
    let (_, response) = responses.into_iter().next()?;
    response.inspect_err(|error| warn_unreachable(ctx, member, STONITH_TEST_PART.name, error)).ok()
}

/// Runs this node's queries. Agents and parameters come from the CIB, never from the request.
pub async fn query_locally(ctx: &Ctx, request: ProbeDevices) -> Done<Probed> {
    cluster::check_acls(ctx).await?;
    // A divisor of 1 gives each query the full timeout of its device.
    query_devices(ctx, request, 1).await
}

/// Queries the requested devices. Each query gets the device's timeout divided by `timeout_divisor`. A device that is
/// not in this node's CIB is skipped, and has no result.
pub async fn query_devices(ctx: &Ctx, request: ProbeDevices, timeout_divisor: u64) -> Done<Probed> {
    let cib = cib::whole(ctx).await?;
    let here = cluster_files::own_name(&ctx.app);
    let now = jiff::Timestamp::now().as_second();
    let timeout_ms = ClusterOptions::at(&cib, now).duration_ms("fencing-timeout");
    let mut jobs = Vec::new();
    for (id, targets) in request.targets {
        let Some(mut device) = devices::device(&cib, &id, &here, now) else { continue };
        // Pacemaker asks the agent for its targets, even if a level or a ban names the node.
        device.assignment.take_if(|_| ctx.app.engine().capabilities().external_daemons);
        let (app, here) = (ctx.app.clone(), here.clone());
        let job = move || Prober::new(&app, device, timeout_ms, timeout_divisor).probe_all(&here, targets);
        jobs.push(async move { tokio::task::spawn_blocking(job).await.unwrap_or_default() });
    }
    Ok(Probed {
        probes: stream::iter(jobs).buffered(CONCURRENT_DEVICES).concat().await,
        boot: boots::own(&ctx.app.paths).0,
    })
}

/// Identifies this boot. A container has its host's boot id, so the start time of init is added.
pub fn boot_id() -> Option<String> {
    let id = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    Some(format!("{} {}", id.trim(), Process::of(1)?.started))
}

/// Queries one device from this node.
struct Prober<'a> {
    app: &'a App,
    device: Device,
    agent_name: AgentName,
    /// The agent's metadata, or the reason why it cannot be read.
    agent: Result<Agent, String>,
    /// Set after a timeout or a refused permit. All further queries then fail at once with this reason, so that a dead
    /// or busy device is waited for only once.
    abort_reason: Option<QueryError>,
    /// The cluster's `fencing-timeout`, for a device without a timeout of its own.
    default_timeout_ms: u64,
    timeout_divisor: u64,
    /// The duration of the last query.
    last_query_ms: u64,
}

impl Prober<'_> {
    fn new(app: &App, device: Device, default_timeout_ms: u64, timeout_divisor: u64) -> Prober<'_> {
        let agent_name = AgentName::stonith(&device.agent);
        let agent = match app.agents.metadata_text(&agent_name) {
            Ok(text) if text.contains("<resource-agent") => Ok(Agent::read(&text)),
            Ok(_) => Err(format!("{} is not a fence agent", device.agent)),
            Err(reason) => Err(format!("{}: {reason}", device.agent)),
        };
        Prober {
            app,
            device,
            agent_name,
            agent,
            abort_reason: None,
            default_timeout_ms,
            timeout_divisor,
            last_query_ms: 0,
        }
    }

    fn probe_all(mut self, here: &str, targets: Vec<String>) -> Vec<DeviceProbe> {
        let msgwait_s = sbd::msgwait_s(&self.app.paths, &self.device);
        let probe = |target: String| {
            let result = self.probe(&target);
            DeviceProbe {
                not_asked: match &result {
                    Err(QueryError::NotRun(reason)) => Some(self.scrub(reason.clone())),
                    _ => None,
                },
                result: result.unwrap_or_else(|error| self.failure(error)),
                elapsed_ms: self.last_query_ms,
                device: self.device.id.clone(),
                from: here.to_owned(),
                target,
                msgwait_s,
            }
        };
        targets.into_iter().map(probe).collect()
    }

    /// Queries the power state of a target, or only the device if its agent has no `status` action.
    fn probe(&mut self, target: &str) -> Result<ProbeResult, QueryError> {
        self.check_not_aborted()?;
        let agent = self.agent.clone()?;
        if !self.covers(target, &agent)? {
            return Ok(ProbeResult::NotListed);
        }
        if !agent.has_status {
            return self.query("monitor", None).map(|_| ProbeResult::Reachable);
        }
        Ok(if self.query("status", Some(target))?.is_off { ProbeResult::Off } else { ProbeResult::On })
    }

    /// Whether the target may be among the device's targets, according to its `pcmk_host_check`.
    fn covers(&mut self, target: &str, agent: &Agent) -> Result<bool, QueryError> {
        let check = self.device.check(target, agent);
        if check != Check::List {
            return Ok(check != Check::No);
        }
        match self.query("list", None) {
            Ok(list) => Ok(parse_list(&list.stdout).contains(&self.device.port(target).to_ascii_lowercase())),
            // `status` is the fallback for a failed `list`.
            Err(QueryError::Failed(_)) if !self.device.must_list() && agent.has_status => Ok(true),
            Err(error) => Err(error),
        }
    }

    fn check_not_aborted(&self) -> Result<(), QueryError> {
        self.abort_reason.clone().map_or(Ok(()), Err)
    }

    /// Runs a query with one retry, as real fencing does.
    fn query(&mut self, action: &str, target: Option<&str>) -> Result<Reply, QueryError> {
        self.query_with_permit(action, target).or_else(|reason| {
            if self.abort_reason.is_some() {
                return Err(reason);
            }
            std::thread::sleep(RETRY_PAUSE);
            self.query_with_permit(action, target)
        })
    }

    /// Runs a query with a permit from the embedded core, so that it does not collide with the core's own use of the
    /// device. Pacemaker has no permits.
    fn query_with_permit(&mut self, action: &str, target: Option<&str>) -> Result<Reply, QueryError> {
        self.check_not_aborted()?;
        let timeout_ms = self.device.timeout_ms(action, self.default_timeout_ms) / self.timeout_divisor;
        if self.app.engine().capabilities().external_daemons {
            return self.query_once(action, target, timeout_ms, |_| ());
        }
        let (app, device) = (self.app, self.device.id.clone());
        let query = |permit: &Permit| self.query_once(action, target, timeout_ms, |pid| permit.started(pid));
        let refusal = match Permit::for_query(&app.paths, &device, timeout_ms, query) {
            Some(Ok(reply)) => return reply,
            Some(Err(refusal)) => refusal,
            None => "the core on this node grants no permits".to_owned(),
        };
        let reason = QueryError::NotRun(refusal);
        self.abort_reason = Some(reason.clone());
        Err(reason)
    }

    /// Runs the agent, and passes its process id to `started`.
    fn query_once(
        &mut self,
        action: &str,
        target: Option<&str>,
        timeout_ms: u64,
        started: impl FnOnce(u32),
    ) -> Result<Reply, QueryError> {
        let params = self.device.call(action, target, &self.agent.clone()?);
        let query = Query { device: &self.device.id, agent: &self.agent_name, action, params, timeout_ms };
        let began = Instant::now();
        let reply = self.app.agents.query_fence_device(&self.app.paths, query, started);
        self.last_query_ms = began.elapsed().as_millis() as u64;
        if let Err(reason) = &reply
            && self.last_query_ms >= timeout_ms
        {
            self.abort_reason = Some(reason.clone());
        }
        reply
    }

    fn failure(&self, error: QueryError) -> ProbeResult {
        ProbeResult::Failed(self.scrub(match error {
            QueryError::Failed(reason) => reason,
            QueryError::NotRun(reason) => format!("unknown, because {reason}"),
        }))
    }

    /// Reduces a failure reason to one short line without secrets.
    fn scrub(&self, reason: String) -> String {
        let local = local_secrets::values(&self.app.paths.local_secrets(), &self.device.id).collect();
        let reason = secrets::scrub(secrets::scrub_given(reason, &self.device.params), &local);
        reason.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(REASON_CHARS_MAX).collect()
    }
}
