//! Keeps the histories up to date, and finds out when a returning replica has attached.
//!
//! That it runs beside a primary is no proof, because that primary may have crashed since its last monitor.

use super::{is_away, tracked, update};
use crate::{Comparison, Ctx, Done, View};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

/// The state of one pcsd between its looks.
#[derive(Default)]
pub struct Recorder {
    /// By primitive, node of the primary and node of the replica: since when the query has been failing. It is not
    /// repeated, because failed logins can lock an account.
    failed: BTreeMap<(String, String, String), Instant>,
    is_waiting: bool,
}

impl Recorder {
    /// Whether the next look is due even if the CIB stays as it is.
    pub fn is_waiting(&self) -> bool {
        self.is_waiting
    }

    /// Returns the CIB with what is new in the histories, or `None` if nothing is.
    pub async fn look(&mut self, ctx: &Ctx, view: std::sync::Arc<View>) -> Done<Option<rhapsody_cib::Cib>> {
        let returning = returning_replicas(&view);
        self.failed.retain(|pair, _| returning.contains(pair));
        self.is_waiting = !returning.is_empty();
        let mut attached = BTreeSet::new();
        for pair in returning {
            let (id, primary, replica) = &pair;
            let has_attached = match self.failed.get(&pair) {
                // By now the monitors would have found a crash of the primary.
                Some(since) => ctx.since(*since) >= view.reattach_time(),
                None => match ctx.compare(id, primary, replica).await {
                    Comparison::Behind(_) => false,
                    Comparison::Failed(_) | Comparison::Unsupported(_) => {
                        self.failed.insert(pair.clone(), ctx.instant());
                        false
                    }
                    _ => true,
                },
            };
            if has_attached {
                attached.insert((pair.0, pair.2));
            }
        }
        ctx.compute(move || update(&view, |id, node| attached.contains(&(id.to_owned(), node.to_owned()))))
            .await
    }
}

/// The replicas that run beside a primary, and that the history still has as away.
fn returning_replicas(view: &View) -> BTreeSet<(String, String, String)> {
    let tracked = tracked(view);
    let replicas = view.instances().filter(|replica| {
        !replica.promoted && tracked.contains(replica.id) && is_away(&view.cib, replica.id, replica.node)
    });
    let with_primary = |replica: crate::Instance| {
        let primary = view.instances().find(|other| other.promoted && other.id == replica.id)?;
        Some((replica.id.to_owned(), primary.node.to_owned(), replica.node.to_owned()))
    };
    replicas.filter_map(with_primary).collect()
}
