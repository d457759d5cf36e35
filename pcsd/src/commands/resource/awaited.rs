//! What became of a resource after `--wait`: where it is now, and whether that is what was asked.

use super::{inside, nodes_of};
use crate::commands::cib::current;
use crate::commands::{Ctx, Stop};
use rhapsody_api::{Report, messages};
use rhapsody_cib::Cib;
use rhapsody_host::unix_seconds;
use rhapsody_ops::awaited::Wish;
use rhapsody_status::Status;
use serde_json::Value;
use std::collections::BTreeSet;

/// Where a resource is to be, by what is known of where it was.
#[derive(Debug, PartialEq, Eq)]
enum Place {
    Anywhere,
    Somewhere,
    Nowhere,
    On(String),
    Beside(BTreeSet<String>),
}

/// The resources that a command is about; none for commands on anything else.
pub struct Awaited(Vec<(String, Place)>);

impl Awaited {
    /// `old` and `new` are the CIB before and after the command.
    pub fn of(name: &str, params: &Value, old: &Cib, new: &Cib) -> Awaited {
        let awaited = rhapsody_ops::awaited(name, params.clone(), new);
        Awaited(
            awaited
                .into_iter()
                .map(|one| (place(&one, old), one.resource))
                .map(|(at, id)| (id, at))
                .collect(),
        )
    }

    /// Tells where they are; fails when one is not where it was to be.
    pub async fn tell(self, ctx: &Ctx) -> Result<(), Stop> {
        if self.0.is_empty() {
            return Ok(());
        }
        let cib = current(ctx).await?;
        let mut met = true;
        for (id, place) in self.0 {
            let now = nodes_of(&cib, &id, false);
            let places = places(&cib, &id);
            let good = match place {
                Place::Anywhere => true,
                Place::Somewhere => !now.is_empty() && !places.is_empty(),
                Place::Nowhere => now.is_empty(),
                Place::On(node) => now.contains(&node),
                Place::Beside(left) => !now.is_empty() && now != left,
            };
            met &= good;
            let message = match places.is_empty() {
                true => messages::resource_does_not_run(&id),
                false => messages::resource_running_on_nodes(&id, &places),
            };
            ctx.report(if good { Report::info(message) } else { Report::error(message) });
        }
        if met { Ok(()) } else { Err(Stop) }
    }
}

fn place(awaited: &rhapsody_ops::awaited::Awaited, old: &Cib) -> Place {
    let (promoted, node) = match &awaited.wish {
        Wish::Any => return Place::Anywhere,
        Wish::Running => return Place::Somewhere,
        Wish::Stopped => return Place::Nowhere,
        Wish::Moved { promoted, to } => (*promoted, to),
        Wish::Banned { promoted, from } => (*promoted, from),
    };
    let before = nodes_of(old, &awaited.resource, promoted);
    match (node, &awaited.wish) {
        _ if before.is_empty() => Place::Anywhere,
        (Some(node), Wish::Moved { .. }) => Place::On(node.clone()),
        (Some(node), _) => Place::Beside(BTreeSet::from([node.clone()])),
        (None, _) => Place::Beside(before),
    }
}

/// The nodes by role, where there are some. An instance that is blocked after a failure does not count as running.
fn places(cib: &Cib, id: &str) -> Vec<(&'static str, BTreeSet<String>)> {
    let status = Status::new(cib, unix_seconds() as i64);
    let mut by_role = ["Promoted", "Unpromoted", "Started"].map(|role| (role, BTreeSet::new()));
    for member in inside(cib, &[id.to_owned()]) {
        for resource in
            status.find(&member).into_iter().filter(|found| found.active && !(found.failed && found.blocked))
        {
            let at = by_role.iter().position(|(role, _)| *role == resource.role).unwrap_or(2);
            by_role[at].1.extend(resource.nodes.iter().map(|node| node.name.clone()));
        }
    }
    by_role.into_iter().filter(|(_, nodes)| !nodes.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_and_blocked_instance_is_not_running() {
        let with_start = |rc: u8| {
            Cib::parse(&format!(
                "<cib have-quorum='1'><configuration><nodes><node id='1' uname='n1'/></nodes><resources>
                 <primitive id='r' class='lsb' type='x'><operations>
                 <op id='o' name='start' interval='0' on-fail='block'/></operations></primitive></resources></configuration>
                 <status><node_state id='1' uname='n1' in_ccm='true' crmd='online' join='member' expected='member'>
                 <lrm><lrm_resources><lrm_resource id='r' class='lsb' type='x'>
                 <lrm_rsc_op id='r_last_0' operation='start' call-id='2' interval='0' op-status='0' rc-code='{rc}'
                 transition-key='1:1:0:x'/></lrm_resource></lrm_resources></lrm></node_state></status></cib>"
            ))
            .unwrap()
        };
        assert_eq!([0, 1].map(|rc| places(&with_start(rc), "r").len()), [1, 0]);
    }
}
