//! Finds the histories that a brief CIB leaves out.
//!
//! Each resource is probed on each node, so most histories of a large cluster only say that a resource does not run
//! there. The scheduler needs them. A reader that only shows the nodes and resources gets the same result without them.

use super::status::{History, Status};
use crate::Cib;
use crate::ocf::{ExecStatus, OcfCode, Task};
use rhapsody_cib::acl;
use std::collections::BTreeSet;

/// The resources whose idle probes can be left out. By default there are none.
#[derive(Default)]
pub(super) struct IdleProbes {
    resources: BTreeSet<String>,
}

impl IdleProbes {
    /// A probe still counts for a clone, whose status lists the nodes that know it. It decides how a migration has
    /// ended, and whether a remote or guest node is known to be down. An ACL can select other elements by it.
    pub fn of(cib: &Cib, status: &Status) -> IdleProbes {
        let Some(section) = cib.resources() else { return IdleProbes::default() };
        let names_remote_node = |element| {
            cib.attr(element, "type") == Some("remote") || cib.attr(element, "name") == Some("remote-node")
        };
        let sections = [Some(section), cib.rsc_defaults()].into_iter().flatten();
        if acl::enabled(cib) || sections.flat_map(|section| cib.descendants(section)).any(names_remote_node) {
            return IdleProbes::default();
        }
        let parents = cib.children_named(section, "group").chain([section]);
        let primitives = parents.flat_map(|parent| cib.children_named(parent, "primitive"));
        let mut resources: BTreeSet<String> =
            primitives.filter_map(|primitive| cib.attr(primitive, "id")).map(str::to_owned).collect();
        for (id, history) in status.nodes.values().flat_map(|state| &state.resources) {
            if history.ops.values().any(|op| op.migration.is_some()) {
                resources.remove(id);
            }
        }
        IdleProbes { resources }
    }

    /// Whether the history has nothing but a probe that did not find the resource.
    pub fn contains(&self, resource: &str, history: &History) -> bool {
        let is_idle = history.ops.values().all(|op| {
            (&op.task, op.interval_ms, op.status, op.rc)
                == (&Task::Monitor, 0, ExecStatus::Done, OcfCode::NotRunning)
                && op.expected() == op.rc
        });
        is_idle && history.shutdown_lock.is_none() && self.resources.contains(resource)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replica::status::{NodeState, OpRecord};
    use rhapsody_transition::ActionResource;

    fn op(task: Task, expected: u8, rc: OcfCode) -> OpRecord {
        OpRecord { task, rc, transition_key: format!("1:1:{expected}:u"), ..OpRecord::default() }
    }

    /// Whether the history of `a` is left out on a node with `own`, while another node has `other`.
    fn is_left_out(resources: &str, own: &OpRecord, other: &OpRecord) -> bool {
        let cib = Cib::parse(&format!(
            "<cib><configuration><resources>{resources}</resources></configuration></cib>"
        ));
        let resource = ActionResource {
            id: "a".into(),
            long_id: None,
            class: "lsb".into(),
            provider: None,
            agent: "x".into(),
        };
        let mut status = Status::default();
        for (id, op) in [(1, own), (2, other)] {
            let mut state = NodeState::default();
            state.record(&resource, op.clone(), false);
            status.nodes.insert(id, state);
        }
        IdleProbes::of(&cib.unwrap(), &status).contains("a", &status.nodes[&1].resources["a"])
    }

    #[test]
    fn only_a_probe_that_changes_no_status_is_left_out() {
        const A: &str = "<primitive id='a'/>";
        let (idle, start) = (op(Task::Monitor, 7, OcfCode::NotRunning), op(Task::Start, 0, OcfCode::Success));
        assert!(is_left_out(A, &idle, &start));
        assert!(is_left_out(&format!("<group id='g'>{A}</group>"), &idle, &start));

        let pending = OpRecord { status: ExecStatus::Pending, ..idle.clone() };
        let (found, vanished) =
            (op(Task::Monitor, 7, OcfCode::Success), op(Task::Monitor, 0, OcfCode::NotRunning));
        for own in [&start, &pending, &found, &vanished] {
            assert!(!is_left_out(A, own, &start), "{own:?}");
        }
        let migration = Some(("n2".to_owned(), "n1".to_owned()));
        assert!(!is_left_out(A, &idle, &OpRecord { migration, ..op(Task::MigrateTo, 0, OcfCode::Success) }));
        for resources in [
            "",
            "<clone id='c'><group id='g'><primitive id='a'/></group></clone>",
            "<primitive id='a' type='remote'/>",
            "<primitive id='a'><meta_attributes><nvpair name='remote-node'/></meta_attributes></primitive>",
        ] {
            assert!(!is_left_out(resources, &idle, &start), "{resources}");
        }
    }
}
