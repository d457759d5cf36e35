//! Applies the consequences that affect scheduling but are not shown in the status: lost tickets, new shutdown locks,
//! and fencing that is required but impossible.

use super::{ChoreKind, Lock, Observed};
use crate::config::{Config, LossPolicy, ResourceIdx, Role};
use rhapsody_cib::number;

/// Returns the state from which placement starts.
pub(crate) fn for_planning(config: &Config, mut observed: Observed, now: i64) -> Observed {
    apply_loss_policies(config, &mut observed);
    if config.settings.shutdown_lock {
        update_shutdown_locks(config, &mut observed, now);
    }
    // Nothing could be recovered safely, so nothing is started or stopped.
    if config.settings.fencing && !config.can_fence() {
        observed.resources.iter_mut().for_each(|state| state.managed = false);
    }
    drop_impossible_cleanups(&mut observed);
    observed
}

/// Failures are not cleared for an unmanaged resource, or on an unclean node.
fn drop_impossible_cleanups(observed: &mut Observed) {
    let Observed { chores, resources, nodes, .. } = observed;
    chores.retain(|cleanup| {
        let can_be_cleared =
            resources[cleanup.unit.index()].managed && !nodes[cleanup.node.index()].is_unclean();
        cleanup.kind != ChoreKind::ClearFailures || can_be_cleared
    });
}

/// Applies `loss-policy=fence` and `loss-policy=freeze` to the active resources whose ticket is revoked.
fn apply_loss_policies(config: &Config, observed: &mut Observed) {
    for dependency in &config.ticket_dependencies {
        if observed.tickets.get(&dependency.ticket).is_some_and(|ticket| ticket.granted) {
            continue;
        }
        for primitive in config.primitives_of(dependency.resource) {
            let state = &mut observed.resources[primitive.index()];
            let needs_ticket =
                state.role > Role::Stopped && dependency.role.is_none_or(|role| role == state.role);
            match dependency.loss_policy {
                LossPolicy::Fence if needs_ticket => {
                    for node in &state.active {
                        observed.nodes[node.index()].mark_unclean("deadman ticket was lost");
                    }
                }
                LossPolicy::Freeze if needs_ticket && !state.blocked => {
                    state.blocked = true;
                    state.frozen = true;
                    state.managed = false;
                }
                _ => {}
            }
        }
    }
}

/// Locks the resources of nodes that are shutting down, and releases the locks of resources that are active again.
fn update_shutdown_locks(config: &Config, observed: &mut Observed, now: i64) {
    let limit_s = config.settings.shutdown_lock_limit_s;
    for primitive in config.primitives() {
        let state = &observed[primitive];
        let lock = match (state.lock, state.active.as_slice()) {
            _ if !can_be_locked(config, primitive) => None,
            (Some(lock), []) => Some(lock),
            // The primitive has been started since, so the lock is obsolete.
            (Some(lock), _) => {
                observed.add_chore(primitive, lock.node, ChoreKind::ClearHistory);
                None
            }
            (None, &[node]) if observed[node].shutdown && !observed[node].is_unclean() => {
                let since =
                    observed[node].attr("shutdown").and_then(number::integer).filter(|&time| time > 0);
                Some(Lock { node, since: since.unwrap_or(now) })
            }
            (None, _) => None,
        };
        observed.resources[primitive.index()].lock = lock;
        if limit_s > 0 {
            // A lock expires in the first second after its limit.
            observed.recheck_not_after(lock.map(|lock| lock.since.saturating_add(limit_s + 1)));
        }
    }
}

/// Clones, bundles, fence devices and remote connections are never locked.
fn can_be_locked(config: &Config, primitive: ResourceIdx) -> bool {
    let is_single_instance = config.clone_of(primitive).is_none() && config.bundle_of(primitive).is_none();
    is_single_instance && !config[primitive].is_fence_device() && config[primitive].connects.is_none()
}
