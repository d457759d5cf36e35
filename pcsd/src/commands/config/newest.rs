//! Finds the newest configuration of all nodes. A node without quorum may have missed changes.

use super::tarball::Backup;
use crate::commands::cluster::unstored;
use crate::commands::runner::nodes::QUERY_TIMEOUT;
use crate::commands::workstation;
use crate::local::cluster_files;
use crate::peers;
use crate::peers::PeerError;
use crate::run::{Ctx, Done};
use anyhow::Context;
use base64::prelude::{BASE64_STANDARD, Engine};
use rhapsody_cib::Cib;
use rhapsody_reports::{Message, messages};
use rhapsody_requests::workstation::{Answer, HostSummary, newest};
use rhapsody_requests::{self as requests, Nothing, files};
use std::cmp::Reverse;

/// The best configuration that could be found.
pub struct Newest {
    /// `None` if no node has one that can be read.
    pub cib: Option<Cib>,
    /// Why a newer one may exist, each as a clause that names its node.
    pub doubts: Vec<String>,
}

/// The configuration that a start of this node and `nodes` would use, or that of a node which has quorum.
pub async fn configuration(ctx: &Ctx, nodes: &[String]) -> Done<Newest> {
    let mut copies = Copies::of(ctx, nodes).await?;
    let mut unread = Vec::new();
    let mut cib = None;
    while let Some(holder) = copies.holder_of_cib() {
        match cib_of(ctx, &holder, holder.host == copies.here).await {
            Ok(found) => {
                cib = Some(found);
                break;
            }
            Err(error) => unread.push((holder.clone(), error)),
        }
        copies.answers.retain(|answer| answer.host != holder.host);
    }
    // A copy that cannot be read is no loss if the one that was read is the same.
    let digest = cib.as_ref().map(rhapsody_node::replica::config::digest);
    for (holder, error) in unread {
        if digest.is_none() || digest_of(&holder) != digest.as_deref() {
            copies.doubts.push(format!("the configuration of {} cannot be read: {error:#}", holder.host));
        }
    }
    copies.doubts.dedup();
    Ok(Newest { cib, doubts: copies.doubts })
}

async fn cib_of(ctx: &Ctx, holder: &Answer, is_here: bool) -> anyhow::Result<Cib> {
    let xml = if is_here {
        unstored::configuration(ctx).await.or(ctx.app.engine().stored_cib()?).context("it has none")?
    } else {
        Backup::parse(&BASE64_STANDARD.decode(tarball_of(ctx, holder).await?)?)?.cib()
    };
    Ok(Cib::parse(&xml)?)
}

/// The backup of another node's own files, in base64.
pub async fn tarball_of(ctx: &Ctx, node: &Answer) -> anyhow::Result<String> {
    let request = files::Backup { local: true, ..files::Backup::default() };
    let (nodes, timeout) = (std::slice::from_ref(&node.host), ctx.request_timeout(peers::REQUEST_TIMEOUT));
    let mut responses =
        peers::call_all(&ctx.app, nodes, requests::CONFIG_BACKUP, &request, &ctx.user, timeout).await;
    let (_, response) = responses.pop().context("it was not asked")?;
    response.map_err(|error| anyhow::anyhow!("{error}"))
}

/// What the nodes say about their configurations.
pub struct Copies {
    /// The name of this node.
    pub here: String,
    /// This node comes first, so that it wins a tie. If any node has quorum, only such nodes are here.
    answers: Vec<Answer>,
    /// Why a newer configuration may exist, each as a clause that names its node.
    pub doubts: Vec<String>,
}

impl Copies {
    /// Asks this node, and unless it has quorum, also `nodes`.
    pub async fn of(ctx: &Ctx, nodes: &[String]) -> Done<Copies> {
        let here = cluster_files::own_name(&ctx.app);
        let own = Box::pin(workstation::summary(ctx, Nothing {})).await?;
        let asks = |node: &&String| **node != here && own.quorate != Some(true);
        let others: Vec<String> = nodes.iter().filter(asks).cloned().collect();
        let timeout = ctx.request_timeout(QUERY_TIMEOUT);
        let responses =
            peers::call_all(&ctx.app, &others, requests::HOST_SUMMARY, &Nothing {}, &ctx.user, timeout).await;
        Ok(Copies::new(Answer { host: here, summary: own }, responses))
    }

    fn new(own: Answer, responses: Vec<(String, Result<HostSummary, PeerError>)>) -> Copies {
        let (here, mut answers, mut doubts) = (own.host.clone(), vec![own], Vec::new());
        for (host, response) in responses {
            match response {
                Ok(summary) if is_foreign(&answers[0].summary, &summary) => {
                    doubts.push(format!("{host} is in another cluster"));
                }
                Ok(summary) => answers.push(Answer { host, summary }),
                Err(error) if error.is_silence() => doubts.push(format!("{host} does not answer")),
                Err(error) => doubts.push(format!("{host} cannot be asked ({error})")),
            }
        }
        if answers.iter().any(has_quorum) {
            answers.retain(has_quorum);
            doubts.clear();
            // The members of one cluster may see its views at different moments, but they have members in common.
            let members = |it: &Answer| it.summary.view.clone().unwrap_or_default().1;
            let first = members(&answers[0]);
            if let Some(rival) = answers.iter().find(|it| !members(it).iter().any(|id| first.contains(id)))
                && rival.host != answers[0].host
            {
                doubts.push(format!(
                    "{} and {} each have quorum without the other",
                    answers[0].host, rival.host
                ));
            }
        } else {
            answers.retain(|answer| answer.copy().map_err(|doubt| doubts.push(doubt)).is_ok());
        }
        Copies { here, answers, doubts }
    }

    /// The nodes that have the newest CIB. If the copies have no order, that is a doubt, and the highest version counts.
    pub fn holders_of_cib(&mut self) -> Vec<Answer> {
        if self.answers.iter().any(has_quorum) {
            return self.answers.clone();
        }
        let newest = newest::cib(&self.answers).unwrap_or_else(|doubt| {
            self.doubts.push(doubt);
            let copies = self.answers.iter().filter_map(|answer| answer.copy().ok()?);
            copies.min_by_key(|copy| Reverse(copy.version))
        });
        let Some(newest) = newest.filter(|copy| !copy.digest.is_empty()) else { return Vec::new() };
        self.answers.iter().filter(|it| digest_of(it) == Some(newest.digest.as_str())).cloned().collect()
    }

    /// One of [`Copies::holders_of_cib`], and this node if it is among them.
    pub fn holder_of_cib(&mut self) -> Option<Answer> {
        self.holders_of_cib().into_iter().next()
    }

    /// The node that has both the newest CIB and the newest corosync.conf. If none has, that is a doubt, and the CIB decides.
    pub fn holder_of_files(&mut self) -> Option<Answer> {
        if !self.answers.is_empty() && !self.answers.iter().any(has_quorum) {
            match newest::of(&self.answers) {
                Ok(holder) => return Some(holder.clone()),
                Err(doubt) => self.doubts.push(doubt),
            }
        }
        let holder = self.holder_of_cib();
        self.doubts.dedup();
        holder
    }

    /// Why the newest CIB may be lost if the `leaving` nodes are erased.
    pub fn loss_without(&mut self, leaving: &[String]) -> Option<Message> {
        if self.answers.iter().any(|it| has_quorum(it) && !leaving.contains(&it.host)) {
            return None;
        }
        let holders = self.holders_of_cib();
        if !holders.is_empty() && holders.iter().all(|it| leaving.contains(&it.host)) {
            let names: Vec<&String> = holders.iter().map(|it| &it.host).collect();
            return Some(messages::nodes_to_remove_have_changes(&names, None));
        }
        // A doubt about a node that stays is no reason if the leaving ones have nothing of their own.
        let (gone, kept): (Vec<_>, Vec<_>) = self.answers.iter().partition(|it| leaving.contains(&it.host));
        let is_kept = |digest: &str| digest.is_empty() || kept.iter().any(|it| digest_of(it) == Some(digest));
        let is_safe = gone.len() == leaving.len() && gone.iter().all(|it| digest_of(it).is_none_or(is_kept));
        let doubt = self.doubts.first().filter(|_| !is_safe)?;
        Some(messages::nodes_to_remove_have_changes(leaving, Some(doubt)))
    }

    /// A node whose corosync.conf differs from this node's.
    pub fn with_other_conf(&self) -> Option<&str> {
        let own = &self.answers.iter().find(|it| it.host == self.here)?.summary.conf_digest;
        let differs = |it: &&Answer| it.summary.cluster_name.is_some() && it.summary.conf_digest != *own;
        self.answers.iter().find(differs).map(|it| it.host.as_str())
    }
}

fn has_quorum(answer: &Answer) -> bool {
    answer.summary.quorate == Some(true)
}

fn digest_of(answer: &Answer) -> Option<&str> {
    Some(&answer.copy().ok()??.digest)
}

/// The UUID decides if both have one, because a cluster can be renamed while a node is away.
fn is_foreign(own: &HostSummary, other: &HostSummary) -> bool {
    let differ = |one: &Option<String>, other: &Option<String>| Some(one.as_ref()? != other.as_ref()?);
    differ(&own.cluster_uuid, &other.cluster_uuid)
        .or(differ(&own.cluster_name, &other.cluster_name))
        .unwrap_or(false)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    /// The copies of n1, n2 and so on, as n1 sees them. `null` is a silent node.
    fn copies(nodes: &[Value]) -> Copies {
        let mut responses = (1..).zip(nodes).map(|(number, fields)| {
            let mut all = json!({"cluster_name": "web", "is_complete": true});
            let summary = fields.as_object().map(|fields| {
                all.as_object_mut().unwrap().extend(fields.clone());
                serde_json::from_value(all).unwrap()
            });
            (format!("n{number}"), summary.ok_or(PeerError::TimedOut(QUERY_TIMEOUT)))
        });
        let (host, own) = responses.next().unwrap();
        Copies::new(Answer { host, summary: own.unwrap() }, responses.collect())
    }

    fn stored(epoch: u64, digest: &str) -> Value {
        json!({"stored": {"Ok": {"version": [0, epoch], "digest": digest}}})
    }

    fn quorate(members: &[u32]) -> Value {
        json!({"quorate": true, "view": [7, members]})
    }

    #[test]
    fn the_newest_node_is_found_or_doubted() {
        let foreign = json!({"cluster_name": "other", "quorate": true});
        for (nodes, holder, doubt) in [
            (vec![stored(1, "a"), stored(1, "a")], "n1", ""),
            (vec![stored(1, "a"), stored(2, "b")], "n2", ""),
            (vec![stored(1, "a"), json!({"cluster_name": null})], "n1", ""),
            (vec![stored(9, "a"), Value::Null, quorate(&[3, 4])], "n3", ""),
            (vec![stored(1, "a"), quorate(&[2, 3]), quorate(&[2, 3, 4])], "n2", ""),
            (vec![stored(1, "a"), quorate(&[2]), quorate(&[3])], "n2", "n2 and n3 each have quorum"),
            (vec![stored(1, "a"), Value::Null, stored(2, "b")], "n3", "n2 does not answer"),
            (vec![stored(1, "a"), json!({"stored": {"Err": "bad"}})], "n1", "the configuration of n2"),
            (vec![stored(1, "a"), json!({"quorate": false})], "n1", "n2 does not show"),
            (vec![stored(2, "a"), stored(2, "b")], "n1", "the configurations of n1, n2 differ"),
            (vec![stored(1, "a"), foreign], "n1", "n2 is in another cluster"),
        ] {
            let mut copies = copies(&nodes);
            assert_eq!(copies.holder_of_files().unwrap().host, holder, "{nodes:?}");
            assert_eq!(copies.doubts.len(), usize::from(!doubt.is_empty()), "{:?}", copies.doubts);
            assert!(copies.doubts.concat().starts_with(doubt), "{:?}", copies.doubts);
        }
    }

    #[test]
    fn a_removal_must_leave_the_newest_cib() {
        let unreadable = || json!({"stored": {"Err": "bad"}});
        for (nodes, expected) in [
            (vec![stored(1, "a"), stored(2, "b")], Some("The newest configuration is only on 'n2'")),
            (vec![stored(0, ""), stored(2, "b")], Some("The newest")),
            (vec![stored(1, "a"), unreadable()], Some("Removing 'n2' may erase")),
            (vec![stored(2, "a"), stored(2, "b")], Some("Removing")),
            (vec![stored(2, "b"), stored(1, "a")], None),
            (vec![stored(1, "a"), stored(2, "b"), stored(2, "b")], None),
            (vec![stored(1, "a"), stored(1, "a"), unreadable()], None),
            (vec![stored(1, "a"), json!({"cluster_name": null})], None),
            (vec![stored(0, ""), stored(0, "")], None),
            (vec![quorate(&[1]), stored(9, "b")], None),
        ] {
            let loss = copies(&nodes).loss_without(&["n2".to_owned()]).map(|it| it.message);
            assert_eq!(loss.is_some(), expected.is_some(), "{nodes:?}: {loss:?}");
            assert!(loss.unwrap_or_default().starts_with(expected.unwrap_or_default()), "{nodes:?}");
        }
    }

    #[test]
    fn nodes_that_have_never_run_hold_no_cib() {
        assert!(copies(&[stored(0, ""), stored(0, "")]).holders_of_cib().is_empty());
    }
}
