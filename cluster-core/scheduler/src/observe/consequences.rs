//! Applies the consequences that affect scheduling but are not shown in the status: lost tickets, new shutdown locks,
//! and fencing that is required but impossible.

use super::{Chore, ChoreKind, Lock, Observed};
use crate::config::{Config, LossPolicy, Role};
use rhapsody_cib::number;

pub(crate) fn for_planning(config: &Config, mut observed: Observed, now: i64) -> Observed {
    lose_tickets(config, &mut observed);
    if config.settings.shutdown_lock {
        lock_to_leaving_nodes(config, &mut observed, now);
    }
    // Nothing could be recovered safely, so nothing is started or stopped.
    if config.settings.fencing && !config.can_fence() {
        observed.resources.iter_mut().for_each(|state| state.managed = false);
    }
    let Observed { chores, resources, nodes, .. } = &mut observed;
    chores.retain(|cleanup| {
        let can_be_cleared =
            resources[cleanup.unit.index()].managed && !nodes[cleanup.node.index()].is_unclean();
        cleanup.kind != ChoreKind::ClearFailures || can_be_cleared
    });
    observed
}

/// Applies `loss-policy=fence` and `loss-policy=freeze` to the active resources whose ticket is revoked.
fn lose_tickets(config: &Config, observed: &mut Observed) {
    for dependency in &config.ticket_dependencies {
        if observed.tickets.get(&dependency.ticket).is_some_and(|ticket| ticket.granted) {
            continue;
        }
        for primitive in config.primitives_of(dependency.resource) {
            let state = &mut observed.resources[primitive.index()];
            let is_concerned =
                state.role > Role::Stopped && dependency.role.is_none_or(|role| role == state.role);
            match dependency.loss_policy {
                LossPolicy::Fence if is_concerned => {
                    for node in &state.active {
                        observed.nodes[node.index()].mark_unclean("deadman ticket was lost");
                    }
                }
                LossPolicy::Freeze if is_concerned && !state.blocked => {
                    (state.blocked, state.frozen, state.managed) = (true, true, false)
                }
                _ => {}
            }
        }
    }
}

/// With `shutdown-lock`, locks each resource to the node that is shutting down while the resource is active there.
fn lock_to_leaving_nodes(config: &Config, observed: &mut Observed, now: i64) {
    let can_be_locked = |&primitive: &_| {
        let is_single_instance =
            config.clone_of(primitive).is_none() && config.bundle_of(primitive).is_none();
        is_single_instance && !config[primitive].is_fence_device() && config[primitive].connects.is_none()
    };
    for primitive in config.resource_indices().filter(|&rsc| config[rsc].is_primitive()) {
        let state = &observed[primitive];
        let lock = match (state.lock, state.active.as_slice()) {
            _ if !can_be_locked(&primitive) => None,
            (Some(lock), []) => Some(lock),
            // The primitive has been started since, so the lock is obsolete.
            (Some(lock), _) => {
                observed.chores.push(Chore {
                    unit: primitive,
                    node: lock.node,
                    kind: ChoreKind::ClearHistory,
                });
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
        let limit_s = config.settings.shutdown_lock_limit_s;
        observed.recheck_not_after(
            lock.filter(|_| limit_s > 0).map(|lock| lock.since.saturating_add(limit_s + 1)),
        );
    }
}
