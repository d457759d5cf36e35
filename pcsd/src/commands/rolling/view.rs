//! A snapshot of the cluster, with the queries that planned work needs.

use super::{now, records};
use crate::commands::commit::{Attempt, apply, attempts};
use crate::commands::resource::simulate;
use crate::commands::{Ctx, Done, Stop, cib};
use rhapsody_api::messages;
use rhapsody_cib::{Cib, Role, Score};
use rhapsody_scheduler::config::{Operation, Origin, ResourceIdx, Task};
use rhapsody_scheduler::observe::{NodeState, Verdict};
use rhapsody_scheduler::{Cluster, unpack};
use rhapsody_status::Status;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// A CIB, and the scheduler's reading of it.
pub struct View {
    pub cib: Cib,
    pub cluster: Cluster,
    /// The CIB as text. It is empty for a predicted state.
    text: Arc<str>,
}

/// The node on which a primitive or group runs, or on which a clone is promoted.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Place {
    pub resource: String,
    pub node: String,
    pub promoted: bool,
}

/// A primitive, or an instance of it, that runs.
pub struct Instance<'a> {
    pub primitive: ResourceIdx,
    pub id: &'a str,
    pub node: &'a str,
    pub promoted: bool,
    /// Its promotion score, or 0.
    pub score: i32,
}

impl View {
    pub fn new(cib: Cib) -> View {
        let cluster = unpack(&cib.upgraded(), now());
        View { cib, cluster, text: Arc::default() }
    }

    /// Reads the whole live CIB, regardless of the ACLs.
    pub async fn read(ctx: &Ctx) -> Done<Arc<View>> {
        let text = cib::snapshot(ctx).await?.cib;
        simulate(ctx, move || {
            let cib = Cib::parse(&text).map_err(|error| error.to_string())?;
            Ok(Arc::new(View { text, ..View::new(cib) }))
        })
        .await
    }

    /// Whether the cluster is idle and still in exactly this state. It waits up to `timeout` for a busy cluster.
    pub async fn is_idle(&self, ctx: &Ctx, timeout: Duration) -> bool {
        let engine = ctx.app.engine();
        engine.wait_idle(timeout).await.is_ok()
            && engine.snapshot().await.is_ok_and(|snapshot| snapshot.cib == self.text)
    }

    /// Applies an edit of this view's CIB. Returns false if the configuration has changed since.
    pub async fn change(&self, ctx: &Ctx, edit: impl FnOnce(&mut Cib)) -> Done<bool> {
        let mut new = self.cib.clone();
        edit(&mut new);
        let applied = apply(ctx, &self.cib, new, Attempt { may_retry: true, force: false }).await;
        // Release the retry lock. The caller may wait long before its next attempt, and must not block other commands.
        *ctx.retry_lock.lock().await = None;
        applied
    }

    /// Edits the latest CIB, and retries if another change came first.
    pub async fn update<T>(ctx: &Ctx, edit: impl Fn(&mut Cib) -> Done<T>) -> Done<T> {
        for attempt in attempts() {
            let old = cib::whole(ctx).await?;
            let mut new = old.clone();
            let result = edit(&mut new)?;
            if apply(ctx, &old, new, attempt).await? {
                return Ok(result);
            }
        }
        Err(Stop)
    }

    pub fn node(&self, name: &str) -> Option<&NodeState> {
        Some(&self.cluster.observed[self.cluster.config.node(name)?])
    }

    /// The names of the cluster nodes, without remote and guest nodes.
    pub fn members(&self) -> impl Iterator<Item = &str> {
        let nodes = self.cluster.config.nodes.iter();
        nodes.filter(|node| !node.is_remote() && !node.is_removed).map(|node| node.name.as_str())
    }

    pub fn require_member(&self, ctx: &Ctx, name: &str) -> Done {
        match self.node(name) {
            _ if self.members().any(|member| member == name) => Ok(()),
            Some(_) => Err(ctx.stop(messages::request_refused(format!("'{name}' is not a cluster node")))),
            None => Err(ctx.stop(messages::node_not_found(name))),
        }
    }

    pub fn is_online(&self, name: &str) -> bool {
        self.node(name)
            .is_some_and(|state| state.online && !state.pending && !state.shutdown && !state.is_unclean())
    }

    /// Returns a text such as `n2 is offline` if a node other than `except` is offline.
    pub fn offline(&self, except: &str) -> Option<String> {
        self.members()
            .find(|name| *name != except && !self.is_online(name))
            .map(|name| format!("{name} is offline"))
    }

    /// Describes a rehearsal, or the drain of a node other than `except`. `--force` overrides neither.
    pub fn work_in_progress(&self, except: &str) -> Option<String> {
        let mut drains = records::all::<records::Drain>(&self.cib, records::DRAIN).into_iter();
        let drain = drains.find(|(node, _)| node != except);
        let drain = drain.map(|(node, drain)| format!("{node} is {}", drain.state(&self.cib, &node)));
        drain.or_else(|| records::rehearsal(&self.cib).map(|_| "a rehearsal is under way".to_owned()))
    }

    /// Returns the reason, if other work or another node's absence forbids a drain of `except` at present.
    pub fn other_node_out(&self, except: &str, force: bool) -> Option<String> {
        let set_aside = |name: &str| match self.node(name)? {
            state if state.maintenance => Some(format!("{name} is in maintenance")),
            state if state.standby => Some(format!("{name} is in standby")),
            _ => None,
        };
        let out = || {
            self.offline(except).or_else(|| self.members().filter(|name| *name != except).find_map(set_aside))
        };
        self.work_in_progress(except).or_else(|| (!force).then(out).flatten())
    }

    /// The configured primitives and their instances, without fence devices.
    pub fn services(&self) -> impl Iterator<Item = ResourceIdx> {
        let config = &self.cluster.config;
        config.units().filter(|&primitive| {
            config[primitive].origin == Origin::Configured && !config[primitive].is_fence_device()
        })
    }

    /// The instances that run on online nodes, without failed ones and those that are still starting or being promoted.
    pub fn instances(&self) -> impl Iterator<Item = Instance<'_>> {
        let Cluster { config, observed, .. } = &self.cluster;
        let is_ready = move |primitive: &ResourceIdx| {
            let task = observed[*primitive].pending.map(|pending| pending.task);
            !observed[*primitive].failed
                && !matches!(task, Some(Task::Start | Task::Promote | Task::MigrateFrom))
        };
        self.services().filter(is_ready).flat_map(move |primitive| {
            let nodes =
                observed[primitive].active.iter().filter(move |&&node_index| observed[node_index].online);
            nodes.map(move |&node_index| {
                let score = [&config[primitive].id, &config[primitive].name]
                    .into_iter()
                    .find_map(|id| Score::parse(observed[node_index].attr(&format!("master-{id}"))?));
                Instance {
                    primitive,
                    id: &config[primitive].name,
                    node: &config[node_index].name,
                    promoted: observed[primitive].role == Role::Promoted,
                    score: score.map_or(0, |score| score.0),
                }
            })
        })
    }

    /// The enabled services that run nowhere, or are promoted nowhere.
    pub fn down(&self) -> BTreeSet<String> {
        let config = &self.cluster.config;
        let serving = self
            .instances()
            .filter(|instance| instance.promoted || !config.is_promotable(instance.primitive));
        let serving: BTreeSet<&str> = serving.map(|instance| instance.id).collect();
        let is_enabled = |primitive: &ResourceIdx| config[*primitive].target_role != Some(Role::Stopped);
        let enabled = self.services().filter(is_enabled).map(|primitive| config[primitive].name.as_str());
        enabled.filter(|id| !serving.contains(id)).map(str::to_owned).collect()
    }

    /// The id of the outermost resource that contains this one.
    pub fn top(&self, primitive: ResourceIdx) -> &str {
        &self.cluster.config[self.cluster.config.outermost(primitive)].name
    }

    /// Where each top-level resource runs or is promoted. Bundles and unpromoted clone instances are left out.
    pub fn places(&self) -> BTreeSet<Place> {
        let config = &self.cluster.config;
        let is_placed = |instance: &Instance| {
            config.bundle_of(instance.primitive).is_none()
                && (instance.promoted || config.clone_of(instance.primitive).is_none())
        };
        let place = |instance: Instance| Place {
            resource: self.top(instance.primitive).to_owned(),
            node: instance.node.to_owned(),
            promoted: instance.promoted,
        };
        self.instances().filter(is_placed).map(place).collect()
    }

    /// The running instances of a top-level resource on a node, in any role.
    pub fn instances_at<'a>(&'a self, place: &'a Place) -> impl Iterator<Item = Instance<'a>> {
        self.instances().filter(move |instance| {
            instance.node == place.node && self.top(instance.primitive) == place.resource
        })
    }

    fn monitors(&self, primitive: ResourceIdx) -> impl Iterator<Item = &Operation> {
        let operations = self.cluster.config[primitive].operations.iter();
        operations.filter(|op| op.enabled && op.name == "monitor" && op.interval_ms > 0)
    }

    /// The time within which an agent replaces a promotion score from before the instance's start.
    pub fn score_time(&self, primitive: ResourceIdx) -> Duration {
        let longest = self.monitors(primitive).map(|op| op.interval_ms).max();
        longest.map_or(Duration::ZERO, |ms| Duration::from_millis(ms.min(u32::MAX.into()) + 1000))
    }

    /// Whether the recurring monitor for the instance's role has succeeded. True if it has no such monitor.
    pub fn is_monitored(&self, instance: &Instance) -> bool {
        let Cluster { config, observed, .. } = &self.cluster;
        let histories = observed[instance.primitive].histories.iter();
        let records = histories
            .filter(|history| config[history.node].name == instance.node)
            .flat_map(|history| observed.records(history));
        let done: Vec<u64> = records
            .filter(|record| record.result == Verdict::Done)
            .map(|record| record.interval_ms.into())
            .collect();
        let fits = |op: &&Operation| {
            (op.role == Some(Role::Promoted)) == instance.promoted && op.role != Some(Role::Stopped)
        };
        let mut intervals =
            self.monitors(instance.primitive).filter(fits).map(|op| op.interval_ms).peekable();
        intervals.peek().is_none() || intervals.any(|interval| done.contains(&interval))
    }

    /// The services that have a fail count, each with its node and the time of the last failure.
    pub fn failures(&self) -> BTreeSet<(String, String, i64)> {
        let Cluster { config, observed, .. } = &self.cluster;
        let of_primitive = |primitive: ResourceIdx| {
            observed[primitive].fail_counts.iter().filter(|count| count.effective > 0).map(move |count| {
                (
                    config[primitive].name.to_string(),
                    config[count.node].name.to_string(),
                    count.last_failure.unwrap_or(0),
                )
            })
        };
        self.services().flat_map(of_primitive).collect()
    }

    /// Describes a failure, with the operation and the agent's reason if the history has them.
    pub fn describe_failure(&self, id: &str, node: &str) -> String {
        let status = Status::new(&self.cib, now());
        let failure = status.failures.iter().find(|failure| {
            let key = failure.op_key.as_deref().unwrap_or(&failure.id);
            let instance = key.rsplit_once(&format!("_{}_", failure.task)).map(|(instance, _)| instance);
            failure.node == node && instance.and_then(|name| name.split(':').next()) == Some(id)
        });
        let Some(failure) = failure else { return format!("{id} failed on {node}") };
        let result = match failure.exit_reason.as_str() {
            "" if failure.status_code == 0 => failure.rc_text,
            "" => failure.status,
            reason => reason,
        };
        format!("the {} of {id} failed on {node} ({result})", failure.task)
    }
}
