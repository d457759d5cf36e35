//! Whether a mirror keeps a good copy when its instances on some nodes stop.

use super::survey;
use crate::commands::readiness::planned;
use crate::commands::replicas::{self, Comparison, Reading, Role};
use crate::run::{Ctx, Sink};
use futures_util::future::join_all;
use rhapsody_inspect::drbd::state::UP_TO_DATE;
use rhapsody_ops::volume::{self, Mirror};
use rhapsody_procedures::runner::Cluster as _;
use rhapsody_procedures::{CopyAtRisk, View};
use rhapsody_reports::messages;
use std::time::Duration;

/// The longest time for which a question delays a command that is needed in an emergency.
const WARNING_TIMEOUT: Duration = Duration::from_secs(3);
/// It is longer than the limit of the request, whose error says more.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(20);

/// An instance of a mirror, with what it has answered.
struct Copy<'a> {
    node: &'a str,
    is_promoted: bool,
    stops: bool,
    reading: Reading,
}

/// Whether the instance of a primitive on a node stops.
pub type Stops<'a> = &'a (dyn Fn(&str, &str) -> bool + Sync);

pub async fn before_drain(ctx: &Ctx, view: &View, drained: &str) -> Vec<CopyAtRisk> {
    at_risk(ctx, view, &|_, node| node == drained, DRAIN_TIMEOUT).await
}

/// Asks the instances of each mirror that stops on a node.
async fn at_risk(ctx: &Ctx, view: &View, stops: Stops<'_>, timeout: Duration) -> Vec<CopyAtRisk> {
    let mirrors = volume::mirrors(&view.cib);
    let asking = mirrors.iter().map(|mirror| of_mirror(ctx, view, mirror, stops, timeout));
    join_all(asking.collect::<Vec<_>>()).await.into_iter().flatten().collect()
}

async fn of_mirror(
    ctx: &Ctx,
    view: &View,
    mirror: &Mirror,
    stops: Stops<'_>,
    timeout: Duration,
) -> Option<CopyAtRisk> {
    let id = mirror.id.as_str();
    let nodes: Vec<&str> =
        view.members().filter(|node| view.is_online(node) && view.is_active_on(id, node)).collect();
    if !nodes.iter().any(|node| stops(id, node)) {
        return None;
    }
    let asking = nodes.into_iter().map(|node| async move {
        let is_promoted = view.instances().any(|it| it.promoted && it.id == id && it.node == node);
        let role = if is_promoted { Role::Primary } else { Role::Replica };
        let reading = tokio::time::timeout(timeout, survey::position(ctx, node, id, role)).await;
        let reading = reading.unwrap_or_else(|_| Reading::Failed(format!("{node} has not answered in time")));
        Copy { node, is_promoted, stops: stops(id, node), reading }
    });
    judge(&mirror.name, &join_all(asking.collect::<Vec<_>>()).await)
}

/// Warns of the copies that are at risk.
pub async fn warn(ctx: &Ctx, view: &View, stops: Stops<'_>) {
    for risk in at_risk(&ctx.reporting_to(Sink::default()), view, stops, WARNING_TIMEOUT).await {
        ctx.warning(messages::only_good_copy(risk.reason()));
    }
}

/// Warns before `cluster stop`, unless the whole cluster stops.
pub async fn warn_before_stop(ctx: &Ctx, leaving: &[String]) {
    let silent = ctx.reporting_to(Sink::default());
    let reading = async {
        // Search the text first, to avoid parsing a CIB without a mirror.
        let has_mirror = crate::commands::cib::snapshot(&silent).await.ok()?.cib.contains("drbd_resource");
        has_mirror.then_some(())?;
        planned::authorize(&silent).await.ok()?;
        silent.view().await.ok()
    };
    let leaves = |node: &str| leaving.iter().any(|it| it == node);
    if let Ok(Some(view)) = tokio::time::timeout(WARNING_TIMEOUT, reading).await
        && !view.members().all(leaves)
    {
        warn(ctx, &view, &|_, node| leaves(node)).await;
    }
}

impl Copy<'_> {
    /// The states of its volumes, if it has answered.
    fn disks(&self) -> Option<&[String]> {
        match &self.reading {
            Reading::Disks { own, .. } => Some(own),
            _ => None,
        }
    }

    /// The states of the volumes of each connected peer.
    fn peers(&self) -> Vec<&Vec<String>> {
        match &self.reading {
            Reading::Disks { peers, .. } => peers.values().collect(),
            _ => Vec::new(),
        }
    }
}

fn judge(name: &str, copies: &[Copy]) -> Option<CopyAtRisk> {
    let (leaving, staying): (Vec<&Copy>, Vec<&Copy>) = copies.iter().partition(|copy| copy.stops);
    let primary = copies.iter().find(|copy| copy.is_promoted && copy.disks().is_some());
    // A secondary that is cut off still calls its disk up to date.
    let is_believed = |copy: &&&Copy| match primary {
        _ if copy.is_promoted => true,
        Some(primary) => replicas::compare(&primary.reading, &copy.reading) == Comparison::CaughtUp,
        None => !copy.peers().is_empty(),
    };
    let mut others: Vec<&[String]> =
        staying.iter().filter(is_believed).filter_map(|copy| copy.disks()).collect();
    // All its peers stay, also those that do not answer or are outside the cluster.
    if let [only] = leaving[..] {
        others.extend(only.peers().into_iter().map(Vec::as_slice));
    }
    let is_good =
        |disks: &[String], volume: usize| disks.get(volume).is_some_and(|state| state == UP_TO_DATE);
    let volumes = copies.iter().filter_map(|copy| copy.disks()).map(<[_]>::len).max().unwrap_or(1);
    let lacking: Vec<usize> =
        (0..volumes).filter(|&volume| !others.iter().any(|it| is_good(it, volume))).collect();
    if lacking.is_empty() {
        return None;
    }
    let failure = |copy: &&Copy| match &copy.reading {
        Reading::Failed(reason) => Some(reason.clone()),
        _ => None,
    };
    let has_data =
        |copy: &&&Copy| copy.disks().is_some_and(|disks| lacking.iter().any(|&it| is_good(disks, it)));
    let holder = leaving.iter().find(has_data).or(leaving.iter().find(|copy| failure(copy).is_some()))?;
    let node = holder.node;
    if staying.iter().any(|copy| matches!(copy.reading, Reading::Unsupported(_))) && holder.peers().is_empty()
    {
        return None;
    }
    // A connected peer's state is known from the holder, and so is the lack of a good peer from those that stay.
    let is_certain = !holder.peers().is_empty() || staying.iter().all(|copy| copy.disks().is_some());
    if let Some(reason) = copies.iter().find_map(|copy| failure(&copy)).filter(|_| !is_certain) {
        return Some(CopyAtRisk::Unknown(format!(
            "it is not known whether another node than {node} has a good copy of the mirror {name} ({reason})"
        )));
    }
    let receives = |copy: &&Copy| {
        !copy.peers().is_empty() && copy.disks().is_some_and(|it| it.iter().any(|it| it == "Inconsistent"))
    };
    Some(if staying.iter().any(receives) {
        CopyAtRisk::InResync(format!(
            "{node} has the only good copy of the mirror {name} until the resync ends"
        ))
    } else {
        CopyAtRisk::Only(format!("{node} has the only good copy of the mirror {name}"))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `answer` has the states of the own disk and of a connected peer's. Without any, the node does not answer.
    fn copy<'a>(node: &'a str, is_promoted: bool, stops: bool, answer: &str) -> Copy<'a> {
        let mut states = answer.split_whitespace().map(|it| Vec::from_iter(it.split(',').map(str::to_owned)));
        let reading = match states.next() {
            Some(own) => {
                let peers = states.map(|disks| ("peer".to_owned(), disks)).collect();
                Reading::Disks { host: node.to_owned(), id: None, own, peers }
            }
            None => Reading::Failed("no answer".to_owned()),
        };
        Copy { node, is_promoted, stops, reading }
    }

    #[test]
    fn a_copy_may_stop_only_if_another_is_known_to_be_good() {
        for (primary, secondary, stopped, expected) in [
            ("UpToDate UpToDate", "UpToDate UpToDate", "n1", "fine"),
            ("UpToDate UpToDate", "UpToDate UpToDate", "n2", "fine"),
            ("Diskless UpToDate", "UpToDate Diskless", "n2", "only"),
            ("Diskless UpToDate", "UpToDate Diskless", "n1", "fine"),
            ("UpToDate,Diskless UpToDate,UpToDate", "UpToDate,UpToDate UpToDate,Diskless", "n2", "only"),
            ("Inconsistent UpToDate", "UpToDate Inconsistent", "n2", "resync"),
            ("UpToDate Inconsistent", "Inconsistent UpToDate", "n1", "resync"),
            ("UpToDate Inconsistent", "Inconsistent UpToDate", "n2", "fine"),
            // The two are cut off from each other.
            ("UpToDate", "UpToDate", "n1", "only"),
            ("UpToDate", "UpToDate", "n2", "fine"),
            // One does not answer, or both.
            ("UpToDate UpToDate", "", "n2", "fine"),
            ("Diskless UpToDate", "", "n2", "only"),
            ("", "UpToDate UpToDate", "n2", "fine"),
            ("", "UpToDate Diskless", "n2", "only"),
            ("", "UpToDate", "n2", "unknown"),
            ("", "", "n2", "unknown"),
        ] {
            let copies =
                [copy("n1", true, stopped == "n1", primary), copy("n2", false, stopped == "n2", secondary)];
            let found = match judge("data", &copies) {
                None => "fine",
                Some(CopyAtRisk::Only(_)) => "only",
                Some(CopyAtRisk::InResync(_)) => "resync",
                Some(_) => "unknown",
            };
            assert_eq!(found, expected, "{primary}; {secondary}; {stopped} stops");
        }
    }
}
