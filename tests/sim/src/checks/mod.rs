//! The checkers of the invariants in docs/internals/protocol.md, and the facts about a run that they share.

mod agents;
mod changes;
mod configuration;
mod crashes;
mod exemptions;
mod fencings;
mod history;
mod idle;
mod progress;
mod quorum;
pub(crate) mod records;
mod retries;
mod settled;
pub(crate) mod split_records;
mod splits;
mod status;
mod timeouts;
mod views;
mod waits;

pub use exemptions::{Audit, Exemption};

use crate::disk::Version;
use crate::plan::Plan;
use crate::topics::arrangements;
use crate::world::World;
use rhapsody_node::membership::view::ViewId;
use rhapsody_node::{Incarnation, NodeId};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// Further violations are not recorded, because they mostly follow from the first.
const VIOLATIONS_MAX: usize = 20;
/// The interval of the checks that are too expensive to run every time.
const SLOW_CHECKS_MS: u64 = 200;
/// The interval of the most expensive check, which serializes the CIB.
const CIB_KEY_CHECK_MS: u64 = 1000;

/// The violations found so far, and the history of the run that the checks need.
pub struct Checks {
    pub violations: Vec<String>,
    machines: Vec<MachineHistory>,

    // The settings that decide which invariants apply.
    /// The longest token that has been configured so far.
    token_ms: u64,
    fencing: bool,
    /// `wait_for_all` is set, and no administrator has cancelled it.
    wait_for_all: bool,
    two_node: bool,
    ignores_quorum: bool,
    /// The machines on which an administrator has given quorum to a partition that may know less than the rest.
    votes_lowered_on: BTreeSet<usize>,
    /// When corosync.conf was last changed.
    reconfigured_at: u64,

    // Changes and versions of the configuration.
    /// The markers of the changes that were acknowledged to a client.
    pub acknowledged: Vec<String>,
    /// The acknowledged changes that needed the vote of a witness without storage. The other side may replace them
    /// (docs/witness.md).
    pub unrecorded: BTreeSet<String>,
    /// Those of them that were made since the last view of all nodes.
    pub unrecorded_in_split: BTreeSet<String>,
    /// One of two nodes has acknowledged a change before it had seen the other in that boot.
    has_change_before_meeting: bool,
    /// The highest `(admin_epoch, epoch)` that was acknowledged.
    pub highest_acknowledged: Version,
    /// The markers of the changes that were refused.
    pub refused: BTreeSet<String>,
    /// Refused changes that must never return, because no node was cut off with them.
    pub must_stay_refused: Vec<String>,
    /// The digest that quorate nodes held for each version. The key includes the view only if several partitions may
    /// have quorum.
    digests: BTreeMap<(ViewId, Version), String>,
    /// The digest that a quorate node had last for each version, in any view.
    last_digests: BTreeMap<Version, String>,
    /// Versions that may be reused, and so may have a second digest.
    reusable_versions: BTreeSet<Version>,
    pub(crate) records: records::Records,
    pub(crate) split_records: split_records::SplitRecords,

    // Views and quorum.
    splits: splits::Splits,
    /// The last view that had all nodes, or a node that had seen all, with its members. It is kept because that node
    /// may be gone before another member has installed the view.
    seen_all_in: Option<(ViewId, BTreeMap<NodeId, Incarnation>)>,
    /// Since when two partitions without a common member have both claimed quorum.
    split_since: Option<u64>,
    /// The number of the view before the last step.
    pub view_before: u64,

    // Fencing.
    /// Machines that are considered off but are running, and since when. A device or an administrator has wrongly
    /// confirmed their fencing. Their resources are checked again once they rejoin with a new incarnation.
    falsely_fenced: BTreeMap<usize, u64>,
    /// The devices report each machine as off.
    pub(crate) device_reports_off: bool,
    /// Some machine was falsely fenced during this run.
    pub had_false_fencing: bool,
    /// Machines that shut down cleanly or are new, so that there is no reason to fence them.
    pub must_not_be_fenced: BTreeSet<usize>,
    /// When the last fencing request takes effect, even if no node is waiting for it any longer.
    pub fencing_ends_at: u64,

    // Faults, and the recovery from them.
    /// The period of every fault so far.
    faults: Vec<Range<u64>>,
    /// The end of the latest fault of the network.
    network_disturbed_until: u64,
    /// The process crashes with a quick restart: the machine, and the period in which S8 is checked.
    crashes: Vec<(usize, Range<u64>)>,
    /// The time for the crash at the end of the run has come.
    pub had_final_crash: bool,
    pub(crate) final_crash: crashes::FinalCrash,
    /// The resources whose last copy was stopped on purpose, and that have not been started since.
    pub(crate) last_stops: BTreeMap<&'static str, arrangements::LastStop>,
    /// The number of periodic checks at which a process crash was the only fault.
    pub undisturbed: u64,
    /// The times of the latest failures of each action on each machine.
    failed_at: BTreeMap<String, Vec<u64>>,
    waits: waits::Waits,
    /// L7 is checked. It would find a planted bug before a check with longer times can.
    pub times_actions: bool,
    pub(crate) notifications: arrangements::Notifications,
    /// Since when the cluster has been settled without interruption.
    pub settled_since: Option<u64>,
}

/// The facts that the checks keep about one machine.
#[derive(Clone, Default)]
struct MachineHistory {
    /// The last view that it has installed.
    view: ViewId,
    /// Since its boot, it has been in a view with all nodes, or with a node that had been.
    has_seen_all: bool,
    /// It has ever installed a quorate view.
    has_had_quorum: bool,
    /// It was paused for longer than the token, and has not installed a new view since.
    needs_new_view: bool,
    /// The start of its current pause.
    paused_at: Option<u64>,
    /// When it last resumed from a pause during which its clocks stood still.
    thawed_at: Option<u64>,
    /// The end of its latest fault.
    disturbed_until: u64,
    /// The nodes that it has seen fenced since the last view with a new member.
    known_fenced: BTreeSet<String>,
    /// Since when it has been an idle DC.
    idle_since: Option<u64>,
    /// The skew of its wall clock when it last ran the scheduler.
    scheduled_skew: i64,
}

impl Checks {
    pub fn new(plan: &Plan) -> Checks {
        let quorum = &plan.quorum;
        Checks {
            violations: Vec::new(),
            machines: vec![MachineHistory::default(); plan.nodes],
            token_ms: plan.token_ms,
            fencing: plan.fencing,
            wait_for_all: quorum.waits_for_all(),
            two_node: quorum.two_node,
            ignores_quorum: plan.ignores_quorum(),
            votes_lowered_on: BTreeSet::new(),
            reconfigured_at: 0,
            acknowledged: Vec::new(),
            unrecorded: BTreeSet::new(),
            unrecorded_in_split: BTreeSet::new(),
            has_change_before_meeting: false,
            highest_acknowledged: (0, 0),
            refused: BTreeSet::new(),
            must_stay_refused: Vec::new(),
            digests: BTreeMap::new(),
            last_digests: BTreeMap::new(),
            reusable_versions: BTreeSet::new(),
            records: Default::default(),
            split_records: split_records::SplitRecords::default(),
            splits: Default::default(),
            seen_all_in: None,
            split_since: None,
            view_before: 0,
            falsely_fenced: BTreeMap::new(),
            device_reports_off: false,
            had_false_fencing: false,
            must_not_be_fenced: BTreeSet::new(),
            fencing_ends_at: 0,
            faults: Vec::new(),
            network_disturbed_until: 0,
            crashes: Vec::new(),
            had_final_crash: false,
            final_crash: crashes::FinalCrash::default(),
            last_stops: BTreeMap::new(),
            undisturbed: 0,
            failed_at: BTreeMap::new(),
            waits: waits::Waits::default(),
            times_actions: true,
            notifications: arrangements::Notifications::default(),
            settled_since: None,
        }
    }

    /// Records a violation of an invariant.
    pub fn fail(world: &mut World, violation: String) {
        if world.checks.violations.len() < VIOLATIONS_MAX {
            let now = world.now;
            world.log.line(now, "!!!!", || violation.clone());
            world.checks.violations.push(format!("{:.3}s {violation}", now as f64 / 1000.0));
        }
    }

    /// Runs the checks that are due. It is called every 50 ms.
    pub fn periodic(world: &mut World) {
        if world.network.has_cuts() {
            world.checks.mark_disturbed(None, world.now);
        }
        for m in 0..world.plan.nodes {
            Self::quorum_is_current(world, m);
        }
        Self::single_quorate_partition(world);
        if world.now.is_multiple_of(waits::SAMPLE_MS) {
            (0..world.plan.nodes).for_each(|m| Self::no_action_starves(world, m));
        }
        if !world.now.is_multiple_of(SLOW_CHECKS_MS) {
            return;
        }
        if world.now.is_multiple_of(CIB_KEY_CHECK_MS) {
            for m in 0..world.plan.nodes {
                Self::key_reflects_changes(world, m);
            }
        }
        for m in 0..world.plan.nodes {
            Self::same_configuration(world, m);
            Self::idle_dc_has_no_work(world, m);
            Self::status_is_replicated(world, m);
        }
        if world.checks.crash_is_only_fault(world.now) {
            world.checks.undisturbed += 1;
        }
        Self::update_settled_since(world);
    }
}
