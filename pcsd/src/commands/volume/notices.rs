//! Tells the other nodes of an unfinished creation, because only its two nodes have the record, and any node may be
//! asked for the status. A notice has no secret, and no command acts on it.

use super::survey::{self, Unfinished};
use super::{Part, ask};
use crate::app::App;
use crate::local::cluster_files;
use crate::run::background_ctx;
use futures_util::future::join_all;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

/// A notice ends after this time unless it is repeated, because its sender may have gone.
const LIFETIME: Duration = Duration::from_secs(60);

/// By the volume's name.
pub type Creations = BTreeMap<String, Unfinished>;

/// The last notice of each node.
#[derive(Default)]
pub struct Notices(Mutex<BTreeMap<String, (Instant, Creations)>>);

impl Notices {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, (Instant, Creations)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn receive(&self, from: String, creations: Creations, now: Instant) {
        self.lock().insert(from, (now, creations));
    }

    /// The creations in which `node` has no part. For the others, its own records are newer than any notice.
    pub fn foreign_to(&self, node: &str, now: Instant) -> Creations {
        let notices = self.lock();
        let current = notices.values().filter(|(at, _)| now.duration_since(*at) < LIFETIME);
        let creations = current.flat_map(|(_, creations)| creations.clone());
        creations.filter(|(_, creation)| !creation.nodes.iter().any(|it| it == node)).collect()
    }
}

/// Sends a notice if this node has records, or `had_records` the last time. Returns whether it has any.
pub async fn send(app: &Arc<App>, had_records: bool) -> bool {
    // This node's own status reports a file that cannot be read.
    let creations = survey::unfinished(&app.paths).unwrap_or_default();
    if had_records || !creations.is_empty() {
        let (ctx, from) = (background_ctx(app), cluster_files::own_name(app));
        let nodes = cluster_files::node_names(app);
        let notice = || Part::Notice { from: from.clone(), creations: creations.clone() };
        // A node that misses one gets the next, or lets the last expire.
        let sending = nodes.iter().filter(|node| **node != from).map(|node| ask::<()>(&ctx, node, notice()));
        join_all(sending.collect::<Vec<_>>()).await;
    }
    !creations.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_notice_counts_on_a_third_node_until_it_is_withdrawn_or_expires() {
        let (mount, command, description) = Default::default();
        let creation = Unfinished { nodes: ["n1", "n2"].map(str::to_owned), mount, command, description };
        let (notices, now) = (Notices::default(), Instant::now());
        notices.receive("n1".to_owned(), [("data".to_owned(), creation)].into(), now);
        assert!(notices.foreign_to("n3", now).contains_key("data"));
        assert!(notices.foreign_to("n2", now).is_empty());
        assert!(notices.foreign_to("n3", now + LIFETIME).is_empty());
        notices.receive("n1".to_owned(), Creations::new(), now);
        assert!(notices.foreign_to("n3", now).is_empty());
    }
}
