//! The decisions of a join with a token. Its files are changed by an addition, or by `Plan::replacement`.
//!
//! A host that takes a node's name also takes its place in the status. Its probes find nothing running, so the cluster
//! would start a second copy of whatever the old machine still runs. The old one must therefore be down for certain.

use crate::{Ctx, Done, View};
use rhapsody_reports::messages;
use rhapsody_scheduler::config::Task;
use rhapsody_scheduler::observe::{rc, records_of};
use std::time::Duration;

/// The time for a started host to become a member.
pub const ARRIVAL_TIMEOUT: Duration = Duration::from_secs(60);
/// The time for the members to notice that a node has shut down. `cluster stop` may return before that.
const DEPARTURE_TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Fails unless this node has quorum, and knows that no machine acts as `node`.
pub async fn require_vacant(ctx: &Ctx, node: &str) -> Done {
    let (quiet, began) = (ctx.background(), ctx.instant());
    let is_leaving = |view: &View| view.node(node).is_some_and(|state| state.online && !state.expected_up);
    let mut seen = quiet.view().await;
    while seen.as_deref().is_ok_and(is_leaving) && ctx.since(began) < DEPARTURE_TIMEOUT {
        ctx.pause(POLL_INTERVAL).await;
        seen = quiet.view().await;
    }
    let reason = match seen {
        Ok(_) if ctx.is_planted("ReplacesRunningNode") => None,
        Ok(view) => obstacle(&view, node),
        Err(_) => Some(format!("the cluster does not run on {}; start it there", ctx.own_name().await)),
    };
    reason.map_or(Ok(()), |reason| {
        Err(ctx.stop(messages::join_refused(format!("{node} cannot join, because {reason}"))))
    })
}

pub(crate) fn obstacle(view: &View, node: &str) -> Option<String> {
    if !view.cluster.observed.quorate {
        let text = "the cluster has no quorum; start the other nodes, or run 'rhapsody quorum unblock' if they \
                    are off";
        return Some(text.to_owned());
    }
    let state = view.node(node)?;
    if !view.members().any(|member| member == node) {
        return Some("a remote or guest node has that name".to_owned());
    }
    if state.online || state.pending {
        return Some(format!("a node of that name still runs; stop it with 'rhapsody cluster stop {node}'"));
    }
    let doubt = if state.is_unclean() || state.expected_up || state.unseen {
        "has neither stopped nor been fenced".to_owned()
    } else {
        format!("has left {} running", left_running(view, node)?)
    };
    Some(format!(
        "the old {node} {doubt}; if that machine is off or reinstalled for certain, say so with \
         'rhapsody stonith confirm {node}'"
    ))
}

/// A service whose history on the node ends with it running, as after a stop of the cluster in maintenance.
fn left_running<'a>(view: &'a View, node: &str) -> Option<&'a str> {
    let cib = &view.cib;
    let is_running = |history: &_| {
        records_of(cib, *history).iter().rfind(|record| record.task != Task::Notify).is_some_and(|last| {
            !matches!(last.task, Task::Stop | Task::MigrateTo)
                && matches!(last.rc, rc::OK | rc::PROMOTED | rc::DEGRADED | rc::DEGRADED_PROMOTED)
        })
    };
    cib.descendants(cib.node_state(node)?)
        .filter(|element| {
            cib.name(*element) == "lrm_resource" && cib.attr(*element, "class") != Some("stonith")
        })
        .find(is_running)
        .and_then(|history| cib.attr(history, "id"))
}

/// Whether this node sees the host online in time. The host's own status would not do, because it may be alone.
pub async fn arrives(ctx: &Ctx, node: &str) -> bool {
    let (quiet, began) = (ctx.background(), ctx.instant());
    while ctx.since(began) < ARRIVAL_TIMEOUT {
        if quiet.view().await.is_ok_and(|view| view.is_online(node)) {
            return true;
        }
        ctx.pause(POLL_INTERVAL).await;
    }
    false
}

/// Whether a host that has not arrived can be taken out again. One that the cluster has met is left to it.
pub async fn can_back_out(ctx: &Ctx, node: &str) -> bool {
    require_vacant(&*ctx.background(), node).await.is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_cib::Cib;

    const STOPPED: &str = "in_ccm='false' crmd='offline' join='down' expected='down'";

    /// `state` has the attributes of n2's `node_state`, and `last` is the last operation of a resource there.
    fn obstacle_of_n2(has_quorum: bool, fencing: bool, state: Option<&str>, last: &str) -> Option<String> {
        let state = state.map(|attributes| {
            format!(
                "<node_state id='2' uname='n2' {attributes}><lrm id='2'><lrm_resources>\
                 <lrm_resource id='db' class='ocf' provider='heartbeat' type='Dummy'>\
                 <lrm_rsc_op id='db_last_0' operation='{last}' call-id='3' rc-code='0' op-status='0' interval='0' \
                 transition-key='1:1:0:x'/></lrm_resource></lrm_resources></lrm></node_state>"
            )
        });
        let text = format!(
            "<cib epoch='1' admin_epoch='0' num_updates='0' have-quorum='{has_quorum}' dc-uuid='1'><configuration>\
             <crm_config><cluster_property_set id='p'><nvpair id='f' name='stonith-enabled' value='{fencing}'/>\
             </cluster_property_set></crm_config><nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes>\
             <resources><primitive id='db' class='ocf' provider='heartbeat' type='Dummy'/></resources>\
             <constraints/></configuration><status>{}</status></cib>",
            state.unwrap_or_default()
        );
        let view = View::new(Cib::parse(&text).unwrap(), 0);
        assert_eq!(obstacle(&view, "n3").is_none(), has_quorum, "a new name needs only quorum");
        obstacle(&view, "n2")
    }

    #[test]
    fn a_name_is_vacant_only_after_a_clean_stop_or_a_fencing() {
        let online = "in_ccm='true' crmd='online' join='member' expected='member'";
        let lost = "in_ccm='false' crmd='offline' join='down' expected='member'";
        // With fencing, the scheduler itself counts a node as unclean if it has left a resource running.
        for (fencing, left_running) in [(true, "nor been fenced"), (false, "has left db running")] {
            assert_eq!(obstacle_of_n2(true, fencing, Some(STOPPED), "stop"), None);
            for (has_quorum, state, last, reason) in [
                (false, Some(STOPPED), "stop", "no quorum"),
                (true, Some(online), "stop", "still runs"),
                (true, Some(lost), "stop", "neither stopped nor been fenced"),
                (true, None, "stop", "neither stopped nor been fenced"),
                (true, Some(STOPPED), "start", left_running),
            ] {
                let found = obstacle_of_n2(has_quorum, fencing, state, last).unwrap_or_default();
                assert!(found.contains(reason), "fencing {fencing}, {state:?}: {found}");
            }
        }
    }
}
