//! The table of all guards, in the order in which they report.

use super::{
    Change, drbd, fenced_machines, fencing, lost_mounts, mounts, notifications, properties, relations, units,
    values,
};
use rhapsody_reports::Message;

pub(super) const GUARDS: &[Guard] = &[
    cib(Policy::Refuse, &["VALUE_MISREAD"], values::misread),
    cib(Policy::Warn, &["SETTING_MISREAD"], values::doubtful),
    cib(Policy::Warn, &["STONITH_RESOURCES_DO_NOT_EXIST"], fencing::levels_without_device),
    cib(Policy::Warn, &["NO_STONITH_MEANS_WOULD_BE_LEFT_DUE_TO_PROPERTIES"], fencing::turned_off),
    cib(Policy::Warn, &["NO_STONITH_MEANS_WOULD_BE_LEFT"], fencing::turned_on_without_device),
    cib(
        Policy::OnRequest(Harm::NoFenceDevice),
        &["NO_STONITH_MEANS_WOULD_BE_LEFT"],
        fencing::last_device_lost,
    ),
    cib(Policy::Refuse, &["FENCE_DEVICE_FOR_SEVERAL_NODES"], fenced_machines::second_node),
    cib(Policy::Refuse, &["FENCE_DEVICE_NEEDS_HOST_LIST"], fenced_machines::third_node),
    cib(Policy::Warn, &["FENCE_DEVICE_WITHOUT_NODE"], fenced_machines::unnamed),
    cib(Policy::Warn, &["NODES_CANNOT_BE_FENCED"], fencing::nodes_uncovered),
    cib(Policy::Warn, &["QUORUM_IGNORED"], properties::quorum_ignored),
    cib(Policy::Warn, &["PROPERTY_WITHOUT_EFFECT"], properties::without_effect),
    cib(Policy::Warn, &["SETTING_OVERRIDDEN"], properties::overridden),
    cib(
        Policy::OnRequest(Harm::UnpromotableColocation),
        &["COLOCATION_WITH_UNPROMOTABLE_CLONE"],
        relations::unpromotable_colocations,
    ),
    cib(Policy::Warn, &["COLOCATION_WITH_ITSELF"], relations::colocations_with_itself),
    cib(Policy::Warn, &["ORDER_DOES_NOT_DEMOTE"], relations::orders_without_demotion),
    cib(Policy::Warn, &["ORDER_DOES_NOT_AWAIT_CLONE"], relations::orders_without_wait),
    cib(Policy::Warn, &["CHECK_NOT_AWAITED"], relations::checks_not_awaited),
    cib(Policy::Refuse, &["NOTIFY_TURNED_OFF"], notifications::turned_off),
    cib(Policy::Warn, &["CLONE_WITHOUT_NOTIFY"], notifications::left_out),
    cib(Policy::Warn, &["CLONE_WITHOUT_NOTIFY"], notifications::replicas_to_restart),
    cib(Policy::Refuse, &["SERVICE_WITHOUT_MOUNT"], mounts::lost_by_enabled),
    cib(Policy::Refuse, &["SERVICE_WITHOUT_MOUNT"], lost_mounts::enabled),
    cib(Policy::Warn, &["SERVICE_WITHOUT_MOUNT"], mounts::lost_by_disabled),
    cib(Policy::Warn, &["SERVICE_WITHOUT_MOUNT"], mounts::lost_by_others),
    cib(Policy::Refuse, &["DISK_IN_TWO_MOUNTS"], mounts::disks_in_two_mounts),
    cib(Policy::Warn, &["MOUNT_NOT_TIED"], mounts::loosened_filesystems),
    cib(Policy::Warn, &["DRBD_CONSTRAINT_CHANGED"], |change| drbd::changes(change.old, change.new)),
    // The tools send no PUT, and compare the addresses without pcsd.
    live(Policy::RefuseExceptTools, &[], LiveGuard::Drains, |_| false),
    live(Policy::RefuseExceptTools, &[], LiveGuard::Addresses, |_| false),
    live(
        Policy::RefuseExceptTools,
        &["CHECK_AGENT_MISSING", "CHECK_FAILS_NOW"],
        LiveGuard::Checks,
        relations::changes_checks,
    ),
    live(
        Policy::RefuseExceptTools,
        &["STONITH_WATCHDOG_TIMEOUT_CANNOT_BE_SET", "STONITH_WATCHDOG_TIMEOUT_TOO_SMALL"],
        LiveGuard::WatchdogTimeout,
        properties::sets_watchdog_timeout,
    ),
    live(Policy::Refuse, &["ADDRESS_ON_ALTERNATIVE_NAME"], LiveGuard::Interfaces, |change| {
        !change.added_interfaces().is_empty()
    }),
    live(Policy::Refuse, &["DISK_USED_ELSEWHERE"], LiveGuard::Disks, |change| {
        !change.added_disks().is_empty()
    }),
    live(Policy::Refuse, &["UNIT_CONTAINER_UNSAFE"], LiveGuard::Containers, units::adds_unit),
    live(
        Policy::Refuse,
        &["RESOURCE_MOVE_LOSES_DATA"],
        LiveGuard::StaleReplicas,
        relations::may_move_a_primary,
    ),
    live(Policy::Warn, &["REPLICA_NOT_COMPARED"], LiveGuard::UncomparedReplicas, |_| false),
    live(Policy::Warn, &[], LiveGuard::Access, |_| false),
];

pub(super) struct Guard {
    pub policy: Policy,
    /// The codes of the findings to which the policy applies.
    pub codes: &'static [&'static str],
    pub judge: Judge,
}

/// What a finding does to the change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Policy {
    Warn,
    /// The operations that ask for this result most directly refuse it, as pcs's commands do. The others warn.
    OnRequest(Harm),
    /// Commands and crm refuse the change. The low-level tools warn, as nothing runs twice and nothing is lost.
    RefuseExceptTools,
    /// Every front end refuses the change, unless its user accepts the harm.
    Refuse,
}

/// A result that an operation can ask the guards to refuse.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Harm {
    NoFenceDevice,
    UnpromotableColocation,
}

pub(super) enum Judge {
    /// The two configurations suffice.
    Cib(fn(&Change<'_>) -> Vec<Message>),
    /// pcsd runs the guard. crm and the low-level tools ask it only about a change that `concerns` the guard.
    Live { guard: LiveGuard, concerns: fn(&Change<'_>) -> bool },
}

/// A guard that needs the running cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LiveGuard {
    Drains,
    Addresses,
    Interfaces,
    Checks,
    WatchdogTimeout,
    Disks,
    Containers,
    StaleReplicas,
    UncomparedReplicas,
    Access,
}

const fn cib(policy: Policy, codes: &'static [&'static str], find: fn(&Change<'_>) -> Vec<Message>) -> Guard {
    Guard { policy, codes, judge: Judge::Cib(find) }
}

const fn live(
    policy: Policy,
    codes: &'static [&'static str],
    guard: LiveGuard,
    concerns: fn(&Change<'_>) -> bool,
) -> Guard {
    Guard { policy, codes, judge: Judge::Live { guard, concerns } }
}
