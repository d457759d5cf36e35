//! A changed corosync.conf on its way to all nodes: everybody is asked first, then everybody gets it,
//! then those that run take it. When one cannot write it, or the running cluster refuses it, they get
//! the old one back: a file that is on the disk counts at the next start.

use super::super::hosts::unreachable_report;
use super::super::{Ctx, Stop, quorum_device, quorum_view, sbd, services};
use crate::cluster_files::{self, NOT_NEWER};
use crate::daemons::Daemon;
use crate::peers::{self, Ask};
use rhapsody_api::{Message, Report, messages};
use rhapsody_conf::{Conf, needs_stop};
use serde_json::Value;
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::time::Duration;

/// A node has a file that the change was not made from.
const DIFFERS: &str = "COROSYNC_CONFIG_DIFFERS";
const ASK_TIME: Duration = Duration::from_secs(30);
/// The running cluster agrees on the new file in this time.
pub const RELOAD_TIME: Duration = Duration::from_secs(60);

/// How the nodes of a cluster stand, as they say themselves.
pub struct Nodes {
    /// Those that answer.
    pub reached: Vec<String>,
    /// Those of them where the cluster runs.
    pub running: Vec<String>,
}

/// Names of the nodes of a file.
pub fn names(conf: &Conf) -> Vec<String> {
    conf.settings().nodes.into_iter().map(|node| node.name).collect()
}

/// Sends `after` to all nodes of `before`.
pub async fn to_all(ctx: &Ctx, before: &Conf, after: Conf, skip_offline: bool) -> Result<(), Stop> {
    if after.settings().quorum.device.is_some() && before.settings().quorum.device.is_none() {
        services::require(ctx, Daemon::Qdevice)?;
    }
    refuse_unsafe(ctx, &after, before)?;
    let nodes = ask_nodes(ctx, &names(before), skip_offline).await?;
    let after = sbd::safety::keep_tie_breaker(ctx, before, after, &nodes.running).await?;
    check_running(ctx, before, &after, &nodes.running)?;
    check_addresses(ctx, before, &after, &nodes.running).await?;
    let after = next(ctx, before, after, &nodes.reached).await?;
    quorum_device::prepare(ctx, before, &after, &nodes).await?;
    let had = Had::unchanged(&nodes.reached, before);
    send(ctx, &had.nodes, Some(&had), &after, skip_offline).await?;
    put_in_force(ctx, &nodes.running, &had).await?;
    quorum_device::activate(ctx, before, &after, &nodes).await
}

/// No node would start with such a file.
pub fn refuse_unsafe(ctx: &Ctx, after: &Conf, before: &Conf) -> Result<(), Stop> {
    match after.unsafe_since(before).filter(|_| !ctx.app.engine().capabilities().all_settings) {
        Some(problem) => Err(ctx.stop(messages::corosync_config_invalid_not_sent(&problem.to_string()))),
        None => Ok(()),
    }
}

/// A running node that keeps none of its addresses must have the new ones: the others would lose it.
async fn check_addresses(ctx: &Ctx, before: &Conf, after: &Conf, running: &[String]) -> Result<(), Stop> {
    let had: BTreeMap<String, Vec<(u8, String)>> =
        before.settings().nodes.into_iter().map(|node| (node.name, node.addresses)).collect();
    let mut done = Ok(());
    for node in after.settings().nodes.into_iter().filter(|node| running.contains(&node.name)) {
        let known = had.get(&node.name).map(Vec::as_slice).unwrap_or_default();
        let new = node.addresses.iter().filter(|address| !known.contains(address));
        let new: Vec<&str> = new.map(|(_, address)| address.as_str()).collect();
        if new.len() < node.addresses.len() {
            continue;
        }
        let ask = Ask::post("remote/check_host", &ctx.user, &[("addresses", &new.join(" "))]);
        let ask = ask.within(ctx.request_time(ASK_TIME));
        // Who does not answer is missed by others here.
        for (name, answer) in peers::ask_all(&ctx.app, &[node.name], &ask).await {
            let answer: Value =
                answer.ok().and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default();
            let elsewhere: Vec<&str> = answer["addresses_elsewhere"]
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(Value::as_str)
                .collect();
            if !elsewhere.is_empty() {
                let report = Report::error(messages::node_addresses_elsewhere(&elsewhere));
                done = Err(ctx.fail(report.on_node(name)));
            }
        }
    }
    done
}

/// What nodes had before they were sent a new file.
pub struct Had<'a> {
    pub nodes: Vec<String>,
    pub conf: &'a Conf,
    /// Nodes that left the cluster before, and do not come back with it.
    pub destroyed: Vec<String>,
}

impl Had<'_> {
    pub fn unchanged<'a>(nodes: &[String], conf: &'a Conf) -> Had<'a> {
        Had { nodes: nodes.to_vec(), conf, destroyed: Vec::new() }
    }

    /// Gives it back to those of them that took the new one, and says how that went: of the nodes
    /// destroyed, and of those that still have the new one.
    async fn give_back(&self, ctx: &Ctx, took: &[String], said: fn(&[String], &[String]) -> Message) {
        let mut left = Vec::new();
        for (node, answer) in put(ctx, took, self.conf, &[]).await {
            left.extend(answer.is_err().then_some(node));
        }
        ctx.report(Report::error(said(&self.destroyed, &left)));
    }
}

/// Who is there, and where the cluster runs. Nobody may be missing, unless that is overridden.
pub async fn ask_nodes(ctx: &Ctx, names: &[String], skip_offline: bool) -> Result<Nodes, Stop> {
    let ask = Ask::post("remote/status", &ctx.user, &[("version", "2"), ("brief", "1")])
        .within(ctx.request_time(ASK_TIME));
    let mut nodes = Nodes { reached: Vec::new(), running: Vec::new() };
    let mut missing = false;
    for (node, answer) in peers::ask_all(&ctx.app, names, &ask).await {
        match answer {
            Ok(text) => {
                let status: Value = serde_json::from_str(&text).unwrap_or_default();
                if status["node"]["corosync"] == Value::Bool(true) {
                    nodes.running.push(node.clone());
                }
                nodes.reached.push(node);
            }
            Err(error) => {
                ctx.report(omitted(unreachable_report(&node, &ask.path, &error), skip_offline));
                missing = true;
            }
        }
    }
    if missing && !skip_offline { Err(Stop) } else { Ok(nodes) }
}

/// An error that `--skip-offline` turns into a warning.
pub fn omitted(report: Report, skip_offline: bool) -> Report {
    if report.message.code == DIFFERS {
        return report;
    }
    if !skip_offline {
        return report.forceable("SKIP_OFFLINE_NODES");
    }
    Report { context: report.context, ..Report::warning(report.message) }
}

/// What a running cluster cannot take is refused while one runs.
pub fn check_running(ctx: &Ctx, before: &Conf, after: &Conf, running: &[String]) -> Result<(), Stop> {
    let (old, new) = (before.settings(), after.settings());
    let mut stops = needs_stop(&old, &new);
    // Corosync takes these only at its start; sbd and the quorum device rely on the file being in force.
    let [old, new] =
        [old.quorum, new.quorum].map(|quorum| (quorum.auto_tie_breaker, quorum.last_man_standing));
    if old != new && ctx.app.engine().capabilities().external_daemons {
        stops.push("auto_tie_breaker and last_man_standing".to_owned());
    }
    if stops.is_empty() || running.is_empty() {
        return Ok(());
    }
    must_be_stopped(ctx, &stops, running)
}

/// Unless it is, tells what cannot be changed.
pub fn must_be_stopped(ctx: &Ctx, changes: &[impl AsRef<str>], running: &[String]) -> Result<(), Stop> {
    if running.is_empty() {
        return Ok(());
    }
    let message = messages::corosync_not_running_check_finished_running(changes, running);
    Err(ctx.fail(Report::error(message)))
}

/// The changed file as the one that follows `before` on all nodes. Where a node has something else than
/// `before` or an older one, somebody's change would be lost: then it is not made.
pub async fn next(ctx: &Ctx, before: &Conf, mut after: Conf, nodes: &[String]) -> Result<Conf, Stop> {
    let version = before.config_version();
    // Nodes that find each other write down what they have heard, each for himself.
    let are_written = !crate::corosync::leaves_nodes_to_be_found(&ctx.app.paths);
    let mut done = Ok(());
    for (node, there) in files_of(ctx, nodes).await {
        let message = match there.config_version().cmp(&version) {
            Ordering::Greater => messages::corosync_config_differs_newer(&ctx.app.host),
            Ordering::Equal if are_written && there.canonical() != before.canonical() => {
                messages::corosync_config_differs(&ctx.app.host)
            }
            _ => continue,
        };
        done = Err(ctx.fail(Report::error(message).on_node(node)));
    }
    done?;
    after.succeed(version.max(after.config_version()));
    check(ctx, &after)?;
    are_enough(ctx, before, &after, nodes).await?;
    Ok(after)
}

/// The nodes that stay and do not answer must not be most: they may go on by a file that these do not know.
async fn are_enough(ctx: &Ctx, before: &Conf, after: &Conf, nodes: &[String]) -> Result<(), Stop> {
    let stay = names(after);
    let voters = before.settings().nodes.into_iter().filter(|node| stay.contains(&node.name));
    let (here, away): (Vec<_>, Vec<_>) = voters.partition(|node| nodes.contains(&node.name));
    let [here, away] = [here, away].map(|nodes| nodes.iter().map(|node| u64::from(node.votes)).sum::<u64>());
    if here >= away || quorum_view::of(ctx, nodes).await.iter().any(|view| view.is_quorate) {
        return Ok(());
    }
    Err(ctx.stop(messages::corosync_config_too_few_nodes(nodes)))
}

/// The file with a version above that of every node that answers: none of them may hold it for old.
pub async fn newest(ctx: &Ctx, mut conf: Conf, nodes: &[String]) -> Result<Conf, Stop> {
    let versions = files_of(ctx, nodes).await.into_iter().map(|(_, there)| there.config_version());
    conf.succeed(versions.fold(conf.config_version(), u64::max));
    check(ctx, &conf)?;
    Ok(conf)
}

/// What no node would take is not sent to any.
fn check(ctx: &Ctx, conf: &Conf) -> Result<(), Stop> {
    crate::corosync::check(&conf.tidy()).map_err(|error| {
        ctx.fail(Report::error(messages::corosync_config_invalid_not_sent(&format!("{error:#}"))))
    })
}

async fn files_of(ctx: &Ctx, nodes: &[String]) -> Vec<(String, Conf)> {
    let ask = Ask::get("remote/get_corosync_conf", &ctx.user).within(ctx.at_least(ASK_TIME));
    let answers = peers::ask_all(&ctx.app, nodes, &ask).await.into_iter();
    answers.filter_map(|(node, answer)| Some((node, Conf::parse(&answer.ok()?).ok()?))).collect()
}

/// Writes the file on the nodes. `had`: what they get back when one of them cannot.
pub async fn send(
    ctx: &Ctx,
    nodes: &[String],
    had: Option<&Had<'_>>,
    after: &Conf,
    skip_offline: bool,
) -> Result<(), Stop> {
    ctx.report(Report::info(messages::corosync_config_distribution_started()));
    let mut written = Vec::new();
    let mut failed = false;
    let flags: &[&str] = if had.is_some() { &["if_newer"] } else { &["if_newer", "by_hand"] };
    for (node, answer) in put(ctx, nodes, after, flags).await {
        match answer {
            Ok(_) => written.push(node),
            Err(report) => {
                failed |= !skip_offline || report.message.code == DIFFERS;
                ctx.report(omitted(report, skip_offline));
            }
        }
    }
    if !failed && written.is_empty() {
        return Err(ctx.fail(Report::error(messages::corosync_config_distribution_failed())));
    }
    if !failed {
        for node in written {
            ctx.report(Report::info(messages::corosync_config_accepted_by_node()).on_node(node));
        }
        return Ok(());
    }
    if let Some(had) = had {
        had.give_back(ctx, &written, messages::corosync_config_distribution_failed_given_back).await;
    }
    Err(Stop)
}

/// `if_newer`: a node that has something newer meanwhile, or something else that is as new, keeps it.
/// `by_hand`: it was not made of what the nodes had, so that those whom it leaves out were not asked.
async fn put(ctx: &Ctx, nodes: &[String], conf: &Conf, flags: &[&str]) -> Vec<(String, Result<(), Report>)> {
    let text = conf.tidy();
    let mut form = vec![("corosync_conf", text.as_str())];
    form.extend(flags.iter().map(|flag| (*flag, "1")));
    let ask = Ask::post("remote/set_corosync_conf", &ctx.user, &form);
    let ask = ask.within(ctx.request_time(ASK_TIME));
    let answers = peers::ask_all(&ctx.app, nodes, &ask).await.into_iter();
    let answers = answers.map(|(node, answer)| {
        let answer = answer.map(drop).map_err(|error| {
            let why = unreachable_report(&node, &ask.path, &error).message.message;
            let message = match why == NOT_NEWER {
                true => messages::corosync_config_differs_meanwhile(&why),
                false => messages::corosync_config_distribution_node_error(&why),
            };
            Report::error(message).on_node(&*node)
        });
        (node, answer)
    });
    answers.collect()
}

/// Why a file that the nodes have is not in force.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NotTaken {
    /// The cluster said no.
    Refused,
    /// It may yet take it, or has: whoever could tell does not answer.
    Unknown,
}

impl From<NotTaken> for Stop {
    fn from(_: NotTaken) -> Stop {
        Stop
    }
}

/// The running cluster takes the file that its nodes were sent, or they get back what they had.
pub async fn put_in_force(ctx: &Ctx, running: &[String], had: &Had<'_>) -> Result<(), NotTaken> {
    let done = ask_for_reload(ctx, running).await;
    match done {
        Ok(()) => {}
        Err(NotTaken::Refused) => {
            had.give_back(ctx, &had.nodes, messages::corosync_config_reload_not_possible_given_back).await;
        }
        Err(NotTaken::Unknown) => stays_on_the_nodes(ctx),
    }
    done
}

/// The running cluster takes the file that its nodes have.
pub async fn reload(ctx: &Ctx, running: &[String]) -> Result<(), Stop> {
    let done = ask_for_reload(ctx, running).await;
    done.map_err(|_| {
        stays_on_the_nodes(ctx);
        Stop
    })
}

fn stays_on_the_nodes(ctx: &Ctx) {
    ctx.report(Report::error(messages::corosync_config_reload_not_possible()));
}

/// One of the nodes that run tells the cluster to take its new file.
async fn ask_for_reload(ctx: &Ctx, running: &[String]) -> Result<(), NotTaken> {
    let ask = Ask::get("remote/reload_corosync_conf", &ctx.user).within(ctx.request_time(RELOAD_TIME));
    let mut why = Vec::new();
    let mut refused = true;
    // This node first, if it runs: its own pcsd asks for the reload on the shortest way.
    let mut order = running.to_vec();
    let own = cluster_files::own_name(&ctx.app);
    order.sort_by_key(|node| *node != own);
    for node in order {
        for (node, answer) in peers::ask_all(&ctx.app, std::slice::from_ref(&node), &ask).await {
            let answer = match answer {
                Ok(text) => serde_json::from_str::<Value>(&text).unwrap_or_default(),
                Err(error) => {
                    why.push(unreachable_report(&node, &ask.path, &error));
                    refused = false;
                    continue;
                }
            };
            match answer["code"].as_str() {
                Some("reloaded") => {
                    ctx.report(Report::info(messages::corosync_config_reloaded()).on_node(node));
                    return Ok(());
                }
                Some("not_running") => {}
                _ => {
                    let reason = answer["message"].as_str().unwrap_or("unexpected answer");
                    why.push(Report::error(messages::corosync_config_reload_error(reason)).on_node(node));
                    let is_refusal = answer["refused"] == Value::Bool(true);
                    if is_refusal && refused {
                        // The cluster has said it; the next node would think about it as long.
                        why.into_iter().for_each(|report| ctx.report(report));
                        return Err(NotTaken::Refused);
                    }
                    refused &= is_refusal;
                }
            }
        }
    }
    if why.is_empty() {
        // It does not run, or was stopped meanwhile; the next start takes the file.
        return Ok(());
    }
    why.into_iter().for_each(|report| ctx.report(report));
    Err(if refused { NotTaken::Refused } else { NotTaken::Unknown })
}
