//! The guards: compare the configuration before and after a change, and report what the change makes worse.
//!
//! Every front end passes here, so a guard does not depend on the command that led to a result. A defect that the
//! configuration already had is not reported, and therefore blocks neither other changes nor its own repair.
//! `table.rs` lists the guards, and says which of them refuse.
//!
//! A guard runs for every change of any size, so it reads the new configuration once, and the old one only if it has
//! found something.

mod consent;
mod disks;
mod drbd;
mod fenced_machines;
mod fencing;
mod interfaces;
mod lost_mounts;
mod mounts;
pub(crate) mod notifications;
mod properties;
mod relations;
mod table;
mod units;
mod values;

pub(crate) use consent::ACCEPT_HARM;
pub use consent::Consent;
pub(crate) use consent::Refusals;
pub use drbd::changes as drbd_changes;
pub use fenced_machines::harms_of_nodes;
pub(crate) use lost_mounts::LOST_MOUNT;
pub(crate) use table::Harm;
pub use table::LiveGuard;

use rhapsody_cib::misread::Misread;
use rhapsody_cib::{Cib, ClusterOptions, Element, nvpair};
use rhapsody_fencing::assignment::{self, Assigned};
use rhapsody_fencing::coverage::Coverage;
use rhapsody_fencing::unchanged;
use rhapsody_reports::{Message, Report};
use std::cell::OnceCell;
use std::collections::HashSet;
use std::hash::Hash;
use table::{GUARDS, Guard, Judge, Policy};

/// Limits the findings of one guard, because a generated configuration can repeat one mistake thousands of times.
const FINDINGS_MAX: usize = 20;

/// What the guards judge, with the views that several of them need.
pub struct Change<'a> {
    old: &'a Cib,
    new: &'a Cib,
    /// Seconds since 1970, for rules.
    now: i64,
    has_fencing: OnceCell<[bool; 2]>,
    keeps_devices: OnceCell<bool>,
    lost_mounts: OnceCell<mounts::Losses>,
    new_assignments: OnceCell<Vec<Assigned>>,
    new_coverage: OnceCell<Coverage<'a>>,
    added_misreads: OnceCell<Vec<Misread>>,
}

impl<'a> Change<'a> {
    pub fn new(old: &'a Cib, new: &'a Cib, now: i64) -> Change<'a> {
        Change {
            old,
            new,
            now,
            has_fencing: OnceCell::new(),
            keeps_devices: OnceCell::new(),
            lost_mounts: OnceCell::new(),
            new_assignments: OnceCell::new(),
            new_coverage: OnceCell::new(),
            added_misreads: OnceCell::new(),
        }
    }

    /// All findings, as warnings.
    pub fn warnings(&self) -> Vec<Report> {
        self.review(&Refusals::default(), |_| true)
    }

    /// The findings for which every front end refuses the change, unless its user accepts them.
    pub fn harms(&self) -> Vec<Message> {
        let refusing = GUARDS.iter().filter(|guard| guard.policy == Policy::Refuse);
        refusing.flat_map(|guard| self.findings(guard)).collect()
    }

    /// Warnings for the settings that the cluster would misread.
    pub fn misread(&self) -> Vec<Report> {
        values::misread(self)
            .into_iter()
            .chain(values::doubtful(self))
            .take(FINDINGS_MAX)
            .map(Report::warning)
            .collect()
    }

    /// Whether a guard that needs the running cluster could object to the change. Few changes concern one.
    pub fn needs_live_review(&self) -> bool {
        GUARDS.iter().any(|guard| matches!(guard.judge, Judge::Live { concerns, .. } if concerns(self)))
    }

    /// All findings. Those that refuse the change are errors, which `--force` overrides.
    pub(crate) fn review(&self, refusals: &Refusals, is_accepted: impl Fn(&Message) -> bool) -> Vec<Report> {
        let mut reports = Vec::new();
        for guard in GUARDS {
            // A refusal comes first, so that the accepted findings cannot push it beyond the limit.
            let mut found =
                Vec::from_iter(self.findings(guard).into_iter().map(|finding| match guard.policy {
                    Policy::Refuse if !is_accepted(&finding) => refusal(finding),
                    Policy::OnRequest(harm) => Report::unless_forced(!refusals.refuses(harm), finding),
                    _ => Report::warning(finding),
                }));
            found.sort_by_key(|report| !report.is_error());
            reports.extend(found.into_iter().take(FINDINGS_MAX));
        }
        reports
    }

    fn findings(&self, guard: &Guard) -> Vec<Message> {
        match guard.judge {
            Judge::Cib(find) => find(self),
            Judge::Live { .. } => Vec::new(),
        }
    }

    /// The defects that `find` sees in the new configuration, but not in the old one.
    fn added<T: Eq + Hash>(&self, find: impl Fn(&'a Cib) -> Vec<T>) -> Vec<T> {
        let mut defects = find(self.new);
        if !defects.is_empty() {
            let existing: HashSet<T> = find(self.old).into_iter().collect();
            defects.retain(|defect| !existing.contains(defect));
        }
        defects
    }

    /// Whether fencing is on before the change, and after it.
    fn has_fencing(&self) -> [bool; 2] {
        let is_on = |cib| ClusterOptions::at(cib, self.now).fencing_enabled();
        *self.has_fencing.get_or_init(|| [is_on(self.old), is_on(self.new)])
    }

    /// Whether the same devices fence the same nodes as before, so that no guard needs to read them.
    fn keeps_devices(&self) -> bool {
        *self.keeps_devices.get_or_init(|| unchanged::is_unchanged(self.old, self.new, self.now))
    }

    fn new_assignments(&self) -> &[Assigned] {
        self.new_assignments.get_or_init(|| assignment::all(self.new, self.now))
    }

    fn new_coverage(&self) -> &Coverage<'a> {
        let assignments = || self.new_assignments().to_vec();
        self.new_coverage.get_or_init(|| Coverage::with_assignments(self.new, self.now, assignments))
    }
}

/// Adds to a change what makes it safe, before the guards judge it: the notifications that a database needs, and the
/// record of a mount that a disabled service loses. Returns what the author must know of that.
pub fn complete(old: &Cib, new: &mut Cib) -> Vec<Report> {
    [notifications::turn_on(old, new), lost_mounts::record(old, new)].concat()
}

/// Sets a meta attribute for all nodes and times, or removes it if the value is empty.
pub(crate) fn set_meta(cib: &mut Cib, resource: Element, name: &str, value: &str) {
    const KIND: &str = "meta_attributes";
    crate::nvset::unset(cib, resource, KIND, name);
    if !value.is_empty() {
        let is_plain =
            |&block: &Element| !cib.has_attr(block, "id-ref") && cib.child(block, "rule").is_none();
        let plain = cib.children_named(resource, KIND).find(is_plain);
        let block = plain.unwrap_or_else(|| crate::nvset::create(cib, resource, KIND, None, &[]));
        nvpair::set(cib, block, name, value);
    }
}

/// The error for a harm that nobody has accepted. It tells a client of the API which parameter does that.
pub fn refusal(mut finding: Message) -> Report {
    finding.payload.insert("override".to_owned(), ACCEPT_HARM.into());
    Report::error(finding).forceable("FORCE")
}

/// The guards that pcsd runs, in their order.
pub fn live() -> impl Iterator<Item = LiveGuard> {
    GUARDS.iter().filter_map(|guard| match guard.judge {
        Judge::Live { guard, .. } => Some(guard),
        Judge::Cib(_) => None,
    })
}

fn guards_of(message: &Message) -> impl Iterator<Item = &'static Guard> {
    GUARDS.iter().filter(|guard| guard.codes.contains(&message.code.as_str()))
}

/// Whether a guard may have made this report without pcsd. A change that is checked on a copy and again by pcsd gets
/// it twice.
pub fn is_finding(message: &Message) -> bool {
    guards_of(message).any(|guard| matches!(guard.judge, Judge::Cib(_)))
}

/// Whether only pcsd can make this finding.
pub fn is_live_finding(message: &Message) -> bool {
    guards_of(message).any(|guard| matches!(guard.judge, Judge::Live { .. }))
}

/// Whether no front end refuses this finding.
pub fn only_warns(message: &Message) -> bool {
    guards_of(message).all(|guard| guard.policy == Policy::Warn)
}

/// Whether every front end refuses this finding, unless its user accepts it.
pub fn is_harm(message: &Message) -> bool {
    guards_of(message).any(|guard| guard.policy == Policy::Refuse)
}

/// Whether [`Consent::All`] would turn this report into a warning.
pub fn is_refusal(report: &Report) -> bool {
    report.is_error() && is_harm(&report.message)
}

/// The warnings about mirrors, their file systems and the services on those.
pub fn mirror_warnings(old: &Cib, new: &Cib) -> Vec<Report> {
    let change = Change::new(old, new, 0);
    let of_mounts = [mounts::lost_by_enabled, mounts::lost_by_disabled, mounts::loosened_filesystems];
    let findings = of_mounts.into_iter().flat_map(|find| find(&change)).chain(drbd::changes(old, new));
    findings.map(Report::warning).collect()
}
