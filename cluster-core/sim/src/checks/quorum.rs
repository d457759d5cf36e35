//! Checks that views only advance, and that only one partition has quorum (S2).

use super::Checks;
use crate::world::World;

/// The time by which a node may be late in reacting to a timeout.
const SLACK_MS: u64 = 20;

impl Checks {
    /// Checks that a watchdog timeout resets no machine of a healthy majority.
    pub fn reset_has_a_reason(world: &mut World, m: usize) {
        let healthy = Self::healthy(world);
        if healthy.contains(&m) && Self::is_majority(world, m, &healthy) {
            Self::fail(world, format!("n{} is reset without a fault that calls for it", m + 1));
        }
    }

    /// Checks a node's view and quorum after each of its steps.
    pub fn after_step(world: &mut World, m: usize) {
        let Some(process) = &world.machines[m].process else { return };
        let Some(id) = process.node().view_id() else { return };
        let quorate = process.node().is_quorate();
        let checks = &mut world.checks;
        if id != checks.views[m] {
            let Some(view) = process.node().belief().view else { return };
            let old = checks.views[m];
            checks.views[m] = view.id;
            checks.needs_new_view[m] = false;
            if view.id < old {
                Self::fail(world, format!("n{} went back from view {old} to {}", m + 1, view.id));
                return;
            }
            // With a new corosync.conf, quorum also needs a majority of the old one. With `wait_for_all` it needs all
            // nodes.
            let needs_more = view.quorum.waiting && (view.corosync > 1 || world.plan.quorum.waits_for_all());
            let own_id = world.machines[m].id;
            let is_listed =
                world.machines.iter().all(|other| other.corosync.nodes.iter().any(|peer| peer.id == own_id));
            let should_be_quorate = !needs_more
                && is_listed
                && process.node().corosync().version == view.corosync
                && !world.plan.quorum.last_man_standing
                && Self::is_majority(world, m, &Self::healthy(world));
            if should_be_quorate && !view.quorum.quorate && Self::healthy(world).contains(&m) {
                Self::fail(
                    world,
                    format!("n{} needlessly installed a view without quorum: {}", m + 1, view.id),
                );
                return;
            }
            let checks = &mut world.checks;
            if quorate
                && view.members.keys().any(|id| checks.falsely_fenced.contains_key(&(*id as usize - 1)))
            {
                // A falsely fenced node may report another node as down that is running again. Treat that one as
                // falsely fenced too.
                let cib = process.node().cib();
                let states = cib.status().into_iter().flat_map(|status| cib.children(status));
                let down: Vec<_> = states.filter(|e| cib.attr(*e, "expected") == Some("down")).collect();
                for (other, machine) in world.machines.iter().enumerate() {
                    let is_down = down.iter().any(|e| cib.attr(*e, "uname") == Some(&machine.name));
                    if is_down && !view.members.contains_key(&machine.id) && !machine.active.is_empty() {
                        checks.falsely_fenced.entry(other).or_insert(world.now);
                    }
                }
            }
            if quorate && view.members.len() > 1 {
                let incarnation_of = |m: &usize| view.members.get(&(*m as u32 + 1)).copied();
                checks
                    .falsely_fenced
                    .retain(|m, since| incarnation_of(m).is_none_or(|incarnation| incarnation <= *since));
            }
            let has_all_nodes =
                process.node().corosync().nodes.iter().all(|peer| view.members.contains_key(&peer.id));
            let has_seen_all = view.members.keys().any(|id| checks.has_seen_all[*id as usize - 1]);
            if has_all_nodes || has_seen_all || checks.seen_all_in == Some((view.id, view.members.clone())) {
                checks.seen_all_in = Some((view.id, view.members.clone()));
                checks.has_seen_all[m] = true;
            }
        }
        let checks = &world.checks;
        if checks.wait_for_all && quorate && !checks.has_seen_all[m] {
            let text = format!("wait_for_all: n{} is quorate and has not seen all nodes in this boot", m + 1);
            Self::fail(world, text);
            world.checks.wait_for_all = false;
        }
    }

    /// S2: no node claims a quorum whose last packet is older than `token` plus `consensus`.
    pub(super) fn quorum_is_current(world: &mut World, m: usize) {
        let now = world.now;
        let machine = &world.machines[m];
        // A node gets a short grace period after a pause to notice that it has lost quorum.
        let paused = machine.resumes_at();
        let Some(process) = &machine.process else { return };
        let token = process.node().corosync().token_ms;
        let grace = if paused > 0 { rhapsody_node::heartbeat::grace_ms(token) + SLACK_MS } else { 0 };
        let token = world.plan.tolerated_ms(token);
        // After the token has been shortened, packets that were in time by the longer one still count.
        let shortened = now < world.checks.reconfigured_at + world.plan.tolerated_ms(world.checks.token_ms);
        let has_just_thawed = world.checks.thawed_at[m].is_some_and(|at| now <= at + token + SLACK_MS);
        if now < paused + grace || has_just_thawed || shortened {
            return;
        }
        let reachable =
            machine.last_received.iter().filter(|(_, at)| now.saturating_sub(**at) <= token + SLACK_MS);
        let reachable: Vec<usize> = reachable.map(|(peer, _)| *peer).chain([m]).collect();
        let quorate = process.node().is_quorate();
        // The node's view is based on the previous corosync.conf, and is about to be abandoned.
        let is_between_files = || {
            process
                .node()
                .belief()
                .view
                .is_some_and(|view| view.corosync != process.node().corosync().version)
        };
        // If a minority can have quorum, counting votes proves nothing. Check instead that no member of the view is
        // long silent.
        if world.checks.two_node || world.checks.allows_minority_quorum {
            let view = process.node().belief().view.filter(|_| quorate && now > paused + 3 * token);
            let is_gone = |id: &u32| {
                machine.last_received.get(&(*id as usize - 1)).is_some_and(|at| now > at + 3 * token)
            };
            if let Some(gone) = view.and_then(|view| view.members.into_keys().find(is_gone)) {
                Self::fail(
                    world,
                    format!("S2: n{} counts the vote of n{gone}, which has long been silent", m + 1),
                );
            }
        } else if quorate && !Self::is_majority(world, m, &reachable) && !is_between_files() {
            let peers = reachable.len() - 1;
            Self::fail(
                world,
                format!("S2: n{} claims quorum, but receives packets from only {peers} peers", m + 1),
            );
        }
    }

    /// Whether `machines` have a majority of the votes in the corosync.conf that is in force on machine `m`.
    pub(super) fn is_majority(world: &World, m: usize, machines: &[usize]) -> bool {
        let Some(process) = &world.machines[m].process else { return false };
        let peers = &process.node().corosync().nodes;
        let is_counted = |peer: &&rhapsody_node::Peer| machines.contains(&(peer.id as usize - 1));
        let votes: u32 = peers.iter().filter(is_counted).map(|peer| peer.votes).sum();
        let device = process.node().corosync().quorum.device.as_ref().map_or(0, |device| device.votes);
        votes > (peers.iter().map(|peer| peer.votes).sum::<u32>() + device) / 2
    }

    /// Checks that two partitions without a common member do not both claim quorum, whichever corosync.conf each
    /// uses. One of them may take the tolerated silence to notice.
    pub(super) fn single_quorate_partition(world: &mut World) {
        if world.checks.two_node || world.checks.ignores_quorum {
            return;
        }
        let now = world.now;
        let quorate_members = |machine: &crate::machine::Machine| {
            let paused = machine.resumes_at();
            let process = machine.process.as_ref().filter(|_| now > paused + SLACK_MS)?;
            let view = process.node().belief().view?;
            process.node().is_quorate().then_some(view.ids())
        };
        let partitions: Vec<_> = world.machines.iter().filter_map(quorate_members).collect();
        let split =
            partitions.iter().any(|partition| partitions.iter().any(|other| partition.is_disjoint(other)));
        let since = world.checks.split_since.take().unwrap_or(now);
        if split {
            world.checks.split_since = Some(since);
            if now > since + world.plan.tolerated_ms(world.checks.token_ms) + 100 {
                Self::fail(
                    world,
                    format!("S2: two partitions have claimed quorum since {since} ms: {partitions:?}"),
                );
            }
        }
    }
}
