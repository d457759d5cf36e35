//! What the steps of a procedure on files do to the simulated machines.

use super::commands;
use super::runner::{ROUND_TRIP_MS, ask, index, request, submit};
use super::site::{Site, sleep, until, with};
use crate::checks::Checks;
use crate::machine::Disk;
use crate::world::corosync_conf;
use rhapsody_conf::Conf;
use rhapsody_node::Input;
use rhapsody_procedures::files::{Action, Entry, Order, Outcome};
use rhapsody_protocol::{CoreError, Request, Response};

const STOP_TIMEOUT_MS: u64 = 180_000;
/// The engine repeats a reload while the node has no view.
const RELOAD_TRIES: u32 = 20;

pub async fn perform(order: &Order<'_>) -> Outcome {
    match order.action {
        Action::Reload => return reload(order.nodes).await,
        Action::Forget => return forget(order.nodes, &order.record.nodes).await,
        _ => {}
    }
    with(|site| super::join::check_name_is_vacant(site, order));
    let (mut done, mut silent) = (Vec::new(), Vec::new());
    // The nodes take their turns, so that a fault can come between two of them.
    for node in order.nodes {
        sleep(ROUND_TRIP_MS).await;
        let m = index(node);
        if !with(|site| site.responds(m)) {
            continue;
        }
        if matches!(order.action, Action::Stop | Action::Erase | Action::Reset | Action::Discard)
            && !stop(m).await
        {
            silent.push(node.clone());
        } else if with(|site| change(site, m, order)) {
            done.push(node.clone());
        }
    }
    if done.len() == order.nodes.len() { Outcome::Done } else { Outcome::failed(done, silent) }
}

/// Returns false if the node has not stopped in order.
pub async fn stop(m: usize) -> bool {
    let boot = with(|site| {
        let machine = &mut site.world.machines[m];
        // A node process that is about to start does not.
        machine.enabled &= machine.process.is_some();
        machine.boot
    });
    request(m, Request::Stop).await;
    let has_ended =
        |site: &mut Site| site.world.machines[m].process.is_none().then_some(site.world.machines[m].boot);
    until(STOP_TIMEOUT_MS, 20, has_ended).await == Some(boot)
}

pub fn start(site: &mut Site, m: usize) -> bool {
    // A node that is started in the middle of its addition cannot join before the members have reloaded.
    let (id, mut nodes) =
        (site.world.machines[m].id, site.world.machines.iter().filter_map(|other| other.node()));
    if nodes.any(|node| !corosync_conf::lists(node.corosync(), id)) {
        site.world.checks.mark_disturbed(Some(m), site.world.now);
    }
    site.world.machines[m].enabled = !site.hosts[m].is_erased;
    site.world.start_process_after(m, 0);
    site.world.machines[m].enabled
}

/// Returns whether the machine has carried the step out.
fn change(site: &mut Site, m: usize, order: &Order) -> bool {
    let plan = &order.record.plan;
    let has_room = site.world.now >= site.hosts[m].is_full_until;
    let files = &mut site.hosts[m].files;
    match order.action {
        Action::Stop | Action::RemoveWatchdogTimeout | Action::ZeroWatchdogTimeout => {}
        Action::Start => return start(site, m),
        Action::Disable => site.world.machines[m].starts_at_boot = false,
        Action::Erase | Action::Reset | Action::Discard => erase(site, m, order),
        _ if !has_room => return false,
        Action::Enable => site.world.machines[m].starts_at_boot = true,
        Action::Equip => {
            let member = order.nodes.iter().find(|node| !order.record.nodes.contains(node));
            site.hosts[m].files = site.hosts[index(member.expect("a cluster has a member"))].files.clone();
        }
        Action::WriteConf | Action::CopyConf => return write_conf(site, m, &plan.after, true),
        Action::RestoreConf => return write_conf(site, m, &plan.before, false),
        Action::WriteKey => files.key = plan.content.to_vec(),
        Action::RestoreKey => files.key = plan.previous_key.as_deref().unwrap_or_default().to_vec(),
        Action::WriteSbd => files.sbd = plan.sbd_files.values().next().cloned(),
        Action::EnableSbd | Action::DisableSbd => files.is_sbd_enabled = order.action == Action::EnableSbd,
        Action::Restore => files.backup = plan.content.to_vec(),
        other => unreachable!("no run has a quorum device, which {other:?} needs"),
    }
    true
}

fn erase(site: &mut Site, m: usize, order: &Order) {
    let id = site.world.machines[m].id;
    let is_expected = |other: &String| {
        let machine = &site.world.machines[index(other)];
        !order.record.nodes.contains(other) && corosync_conf::lists(&machine.corosync, id)
    };
    if order.action == Action::Erase && order.seen.reached.iter().any(is_expected) {
        site.fail(format!("P3: n{id} is erased while a member's corosync.conf lists it"));
    }
    Checks::before_damage(&mut site.world, m);
    let (machine, host) = (&mut site.world.machines[m], &mut site.hosts[m]);
    machine.disk = Disk::default();
    machine.disk.added = order.action == Action::Reset;
    machine.remembered.clear();
    (machine.enabled, machine.starts_at_boot) = (false, false);
    (host.is_erased, host.entry, host.seen, host.files) =
        (true, Entry::default(), Default::default(), Default::default());
}

fn write_conf(site: &mut Site, m: usize, text: &str, if_newer: bool) -> bool {
    let new = commands::settings(&Conf::parse(text).expect("a plan has a valid file"));
    let (machine, host) = (&mut site.world.machines[m], &mut site.hosts[m]);
    if if_newer
        && !host.is_erased
        && machine.corosync.text != new.text
        && machine.corosync.version >= new.version
    {
        return false;
    }
    site.world.checks.reconfigured(site.world.now, new.token_ms);
    site.world.checks.may_have_two_nodes(new.quorum.two_node);
    (machine.corosync, host.is_erased) = (new, false);
    true
}

async fn reload(nodes: &[String]) -> Outcome {
    let mut outcome = Outcome::Done;
    for m in nodes.iter().map(|node| index(node)) {
        let (responds, runs) = with(|site| (site.responds(m), site.world.machines[m].is_up()));
        if responds && !runs {
            continue;
        }
        let mut response = None;
        for _ in (0..RELOAD_TRIES).filter(|_| responds) {
            let corosync = Box::new(with(|site| site.world.machines[m].corosync.clone()));
            response = ask(m, |id| Input::Reload { id, corosync }).await;
            if !matches!(response, Some(Response::Error(CoreError::NotReady { .. }))) {
                break;
            }
            sleep(100).await;
        }
        match response {
            Some(Response::Error(
                CoreError::Refused { .. } | CoreError::Invalid { .. } | CoreError::NotReady { .. },
            )) if outcome == Outcome::Done => {
                return Outcome::failed(Vec::new(), Vec::new());
            }
            None | Some(Response::Error(_)) => outcome = Outcome::Unknown,
            Some(_) => return Outcome::Done,
        }
    }
    outcome
}

async fn forget(nodes: &[String], removed: &[String]) -> Outcome {
    for m in nodes.iter().cycle().take(4 * nodes.len()).map(|node| index(node)) {
        sleep(10 * ROUND_TRIP_MS).await;
        let Some(view) = with(|site| site.view(m)) else { continue };
        let mut cib = view.cib.clone();
        for (_, entry) in rhapsody_procedures::records::nodes(&view.cib)
            .filter(|(name, _)| removed.iter().any(|node| node == name))
        {
            cib.remove(entry);
        }
        if let Some(Response::Applied { .. } | Response::Done) = submit(m, &view.cib, &cib).await {
            return Outcome::Done;
        }
    }
    Outcome::failed(Vec::new(), Vec::new())
}
