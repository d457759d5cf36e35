//! A node leaves when its resources have stopped, and that may take as long as they like. Who waits for it
//! is told what for.

use crate::context::Context;
use crate::options::Options;
use crate::target_live::LiveTarget;
use rhapsody_cib::Cib;
use rhapsody_host::unix_seconds;
use rhapsody_rest as rest;
use rhapsody_rest::state::CibOf;
use rhapsody_status::Status;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::Duration;

/// Stops mostly end before this; then it is looked so often whether there is something new to tell.
const LOOK: Duration = Duration::from_secs(5);

pub fn told_meanwhile<T>(context: &mut Context, act: impl FnOnce(&mut Context) -> T) -> T {
    let options = context.options.clone();
    let (acts, ended) = channel();
    thread::scope(|scope| {
        scope.spawn(move || tell(&options, &ended));
        let result = act(context);
        drop(acts);
        result
    })
}

fn tell(options: &Options, ended: &Receiver<()>) {
    let mut told = Vec::new();
    while ended.recv_timeout(LOOK) == Err(RecvTimeoutError::Timeout) {
        // Where nothing answers there is nothing to tell: the command itself says what is wrong.
        let lines = status(options).map(|status| awaited(&status)).unwrap_or_default();
        for line in lines.iter().filter(|line| !told.contains(*line)) {
            eprintln!("{line}");
        }
        told = lines;
    }
}

fn status(options: &Options) -> Option<Status> {
    let answer = LiveTarget::new(options).ok()?.ask(rest::CLUSTER_CIB, &CibOf::default()).ok()?;
    let cib = Cib::parse(&rest::CLUSTER_CIB.answer(answer.result).ok()?).ok()?;
    Some(Status::new(&cib, unix_seconds() as i64))
}

/// A line for each node that is stopping and still runs something.
fn awaited(status: &Status) -> Vec<String> {
    let leaving = status.nodes.iter().filter(|node| node.shutdown && !node.resources.is_empty());
    leaving
        .map(|node| {
            let blocked = |id: &&String| status.find(id).iter().any(|resource| resource.blocked);
            let (blocked, running): (Vec<&String>, Vec<&String>) = node.resources.iter().partition(blocked);
            let names = |ids: &[&String]| ids.iter().map(|id| id.as_str()).collect::<Vec<_>>().join(", ");
            let mut text = format!("{}: still stopping", node.name);
            if !running.is_empty() {
                text += &format!(", waiting for {}", names(&running));
            }
            if !blocked.is_empty() {
                text += &format!(
                    "; cannot stop {}: see 'rhapsody status', and try again with 'rhapsody resource cleanup'",
                    names(&blocked)
                );
            }
            text
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_leaving_node_waits_for_is_said() {
        let text = |rc: u8, shutdown: u64| {
            let op = |id: &str, task: &str, rc: u8| {
                format!(
                    "<lrm_resource id='{id}' class='ocf' provider='heartbeat' type='Dummy'><lrm_rsc_op id='{id}_last_0' \
                     operation_key='{id}_{task}_0' operation='{task}' transition-key='1:1:0:x' \
                     transition-magic='0:{rc};1:1:0:x' call-id='3' rc-code='{rc}' op-status='0' interval='0'/></lrm_resource>"
                )
            };
            let primitive =
                |id: &str| format!("<primitive id='{id}' class='ocf' provider='heartbeat' type='Dummy'/>");
            let cib = format!(
                "<cib><configuration><crm_config><cluster_property_set id='o'><nvpair id='o-s' name='stonith-enabled' \
                 value='false'/></cluster_property_set></crm_config><nodes><node id='1' uname='n1'/></nodes><resources>{}{}\
                 </resources><constraints/></configuration><status><node_state id='1' uname='n1' in_ccm='true' crmd='online' \
                 join='member' expected='member'><transient_attributes id='1'><instance_attributes id='t'><nvpair id='t-s' \
                 name='shutdown' value='{shutdown}'/></instance_attributes></transient_attributes><lrm id='1'><lrm_resources>\
                 {}{}</lrm_resources></lrm></node_state></status></cib>",
                primitive("a"),
                primitive("b"),
                op("a", "start", 0),
                op("b", "stop", rc),
            );
            awaited(&Status::new(&Cib::parse(&cib).unwrap(), 1_790_000_000))
        };
        assert_eq!(text(0, 0), [""; 0]);
        assert_eq!(text(0, 1_790_000_000), ["n1: still stopping, waiting for a"]);
        assert!(text(1, 1_790_000_000)[0].contains("waiting for a; cannot stop b: see"));
    }
}
