//! Node attributes by which checks and alerts report trouble, and their wording in the log, the status and
//! `cluster check`. Attributes reach every node on both engines, and vanish with the node that set them.

use rhapsody_cib::{Cib, Element};

/// The prefix before a check's id. `rhapsody-agent` sets the attribute to `FAILURES/FALL REASON`.
const CHECK_FAILING: &str = "#check-failing-";
/// The prefix before an alert's id. pcsd sets the attribute if the alert's program cannot be executed.
pub const ALERT_UNUSABLE: &str = "#alert-unusable-";
/// The prefix before the id of a recipient, or of an alert without recipients. The core sets the attribute if its
/// last run of the alert failed.
pub const ALERT_FAILED: &str = "#alert-failed-";
/// Like [`ALERT_FAILED`], for pcsd's last run. The core and pcsd do not clear each other's failures.
pub const ALERT_UNSENT: &str = "#alert-unsent-";
const ALERT_PREFIXES: [&str; 3] = [ALERT_UNUSABLE, ALERT_UNSENT, ALERT_FAILED];

/// A failure of a check or an alert on one node.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Notice {
    /// True for an alert, false for a check.
    pub is_of_alert: bool,
    /// The id of the check, alert or recipient.
    pub id: String,
    pub node: String,
    /// A sentence without its full stop.
    pub text: String,
}

impl Notice {
    /// Parses a node attribute; `None` if it is not a notice. Without a value, the text reports that the failure is
    /// cleared.
    pub fn read(node: &str, name: &str, value: Option<&str>) -> Option<Notice> {
        let alert_id = ALERT_PREFIXES.iter().find_map(|prefix| name.strip_prefix(prefix));
        let id = alert_id.or_else(|| name.strip_prefix(CHECK_FAILING))?;
        let text = match (alert_id, value) {
            (Some(_), Some(reason)) => format!("Alert {id} fails on {node}: {reason}"),
            (Some(_), None) => format!("A failure of alert {id} on {node} is cleared"),
            (None, Some(value)) => {
                let (count, reason) = value.split_once(' ').unwrap_or((value, ""));
                format!("Check {id} has failed on {node} ({} in a row): {reason}", count.replace('/', " of "))
            }
            (None, None) => format!("The failures of check {id} on {node} are cleared"),
        };
        Some(Notice { is_of_alert: alert_id.is_some(), id: id.to_owned(), node: node.to_owned(), text })
    }

    /// The notices about configured checks and alerts. An alert has at most one for each node, even if it fails in
    /// several ways.
    pub fn all(cib: &Cib) -> Vec<Notice> {
        let mut notices = Vec::new();
        for state in cib.status().into_iter().flat_map(|status| cib.children_named(status, "node_state")) {
            let node = cib.attr(state, "uname").unwrap_or_default();
            let pairs = cib
                .children_named(state, "transient_attributes")
                .flat_map(|attributes| cib.descendants(attributes));
            let mut pairs: Vec<(&str, &str)> = pairs
                .filter_map(|pair| cib.attr(pair, "name").zip(cib.attr(pair, "value")))
                .filter(|(name, value)| name.starts_with('#') && !value.is_empty())
                .collect();
            // Only an alert's first notice is kept, so the order of `ALERT_PREFIXES` decides which one is shown.
            pairs.sort_by_key(|(name, _)| ALERT_PREFIXES.iter().position(|prefix| name.starts_with(prefix)));
            let mut owners = Vec::new();
            for notice in pairs.into_iter().filter_map(|(name, value)| Notice::read(node, name, Some(value)))
            {
                let section = if notice.is_of_alert { cib.alerts() } else { cib.resources() };
                let mut objects = section.into_iter().flat_map(|section| cib.descendants(section));
                let Some(object) = objects.find(|e| cib.attr(*e, "id") == Some(&notice.id)) else { continue };
                if !notice.is_of_alert && is_stopped(cib, state, &notice.id) {
                    continue;
                }
                let owner = cib.parent(object).filter(|_| cib.name(object) == "recipient").unwrap_or(object);
                if !owners.contains(&owner) {
                    owners.push(owner);
                    notices.push(notice);
                }
            }
        }
        notices
    }
}

/// Whether the check is not running on this node. A check leaves its attribute behind when it stops, and clears it only
/// at its next start.
fn is_stopped(cib: &Cib, node_state: Element, check: &str) -> bool {
    let last = format!("{check}_last_0");
    let mut operations = cib.children_named(node_state, "lrm").flat_map(|lrm| cib.descendants(lrm));
    let last = operations.find(|e| cib.attr(*e, "id") == Some(&last));
    last.is_none_or(|operation| cib.attr(operation, "operation") == Some("stop"))
}

#[test]
fn a_stopped_check_has_no_notice() {
    for (operation, count) in [("start", 1), ("stop", 0)] {
        let cib = Cib::parse(&format!(
            "<cib><configuration><resources><primitive id='c'/></resources></configuration><status>\
             <node_state uname='n1'><lrm><lrm_rsc_op id='c_last_0' operation='{operation}'/></lrm>\
             <transient_attributes><nvpair name='#check-failing-c' value='2/3 no answer'/></transient_attributes>\
             </node_state></status></cib>"
        ));
        assert_eq!(Notice::all(&cib.unwrap()).len(), count);
    }
}

#[test]
fn notices_are_worded_once_and_only_for_what_is_configured() {
    let cib = Cib::parse(
        "<cib><configuration><resources><primitive id='c'/></resources><alerts><alert id='a' path='/x'>\
         <recipient id='r' value='v'/></alert></alerts></configuration><status><node_state uname='n1'>\
         <lrm><lrm_rsc_op id='c_last_0' operation='start'/></lrm>\
         <transient_attributes><instance_attributes><nvpair name='#alert-failed-r' value='exit status 126'/>\
         <nvpair name='#alert-unusable-a' value='/x is missing'/><nvpair name='#alert-failed-old' value='x'/>\
         <nvpair name='#check-failing-c' value='2/3 HTTP status 503'/></instance_attributes>\
         </transient_attributes></node_state></status></cib>",
    )
    .unwrap();
    let texts: Vec<String> = Notice::all(&cib).into_iter().map(|notice| notice.text).collect();
    assert_eq!(
        texts,
        ["Check c has failed on n1 (2 of 3 in a row): HTTP status 503", "Alert a fails on n1: /x is missing"]
    );
}
