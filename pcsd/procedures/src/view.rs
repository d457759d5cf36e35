//! A snapshot of the cluster, with the queries that planned work needs.

use crate::consent::Consent;
use crate::{Ctx, Done, comma_list};
use rhapsody_cib::{Cib, Role, Score};
use rhapsody_reports::messages;
use rhapsody_scheduler::config::{Operation, Origin, ResourceIdx, Task};
use rhapsody_scheduler::observe::{NodeState, Verdict};
use rhapsody_scheduler::{Cluster, unpack};
use rhapsody_status::Status;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

/// As the `except` of a query, this excepts no node.
pub const NO_NODE: &str = "";
/// The time that a monitor is allowed, beyond its interval, to set a promotion score.
const MONITOR_MARGIN_MS: u64 = 1000;
/// A rarer monitor is a thorough check, and not the one that keeps a promotion score current.
const SCORE_MONITOR_MAX_MS: u64 = 5 * 60 * 1000;
/// How many monitors a replica gets to regain its promotion score after a switchover.
const REATTACH_MONITORS: u32 = 4;

/// A CIB, and the scheduler's reading of it.
pub struct View {
    pub cib: Cib,
    pub cluster: Cluster,
    /// The time of that reading, in seconds since 1970.
    pub(crate) now: i64,
    /// The CIB as text. It is empty for a predicted state.
    text: Arc<str>,
}

/// The node on which a primitive or group runs, or on which a clone is promoted.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Placement {
    /// The id of a top-level resource.
    pub resource: String,
    pub node: String,
    pub promoted: bool,
}

/// A primitive, or an instance of it, that runs.
pub struct Instance<'a> {
    pub primitive: ResourceIdx,
    /// The primitive's id, without an instance number.
    pub id: &'a str,
    pub node: &'a str,
    pub promoted: bool,
    /// Its promotion score, or 0.
    pub score: i32,
}

/// A service that has a fail count on a node.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub struct Failure {
    /// The primitive's id, without an instance number.
    pub id: String,
    pub node: String,
    /// The time of the last failure in seconds since 1970, or 0 if it is unknown.
    pub time: i64,
}

/// The name of the node attribute that holds a primitive's promotion score.
pub(crate) fn promotion_score_attribute(id: &str) -> String {
    format!("master-{id}")
}

impl View {
    pub fn new(cib: Cib, now: i64) -> View {
        let cluster = unpack(&cib.upgraded(), now);
        View { cib, cluster, now, text: Arc::default() }
    }

    /// Reads the text of the live CIB.
    pub fn parse(text: Arc<str>, now: i64) -> Result<View, String> {
        let cib = Cib::parse(&text).map_err(|error| error.to_string())?;
        Ok(View { text, ..View::new(cib, now) })
    }

    /// The size of the CIB in bytes.
    pub fn size(&self) -> usize {
        self.text.len()
    }

    /// Whether the cluster is still in exactly this state.
    pub(crate) async fn is_current(&self, ctx: &Ctx) -> bool {
        ctx.background().snapshot().await.is_ok_and(|(text, _)| text == self.text)
    }

    /// Applies an edit of this view's CIB. Returns false if the configuration has changed since.
    pub(crate) async fn update_if_unchanged(&self, ctx: &Ctx, edit: impl FnOnce(&mut Cib)) -> Done<bool> {
        let mut new = self.cib.clone();
        edit(&mut new);
        let applied = ctx.apply(&self.cib, new, true).await;
        // The caller may wait long before its next attempt, and must not block other commands.
        ctx.stop_retrying().await;
        applied
    }

    pub fn node(&self, name: &str) -> Option<&NodeState> {
        Some(&self.cluster.observed[self.cluster.config.node(name)?])
    }

    /// A permanent or transient node attribute.
    pub fn attribute(&self, node: &str, name: &str) -> Option<&str> {
        self.node(node)?.attr(name)
    }

    /// The names of the cluster nodes, without remote and guest nodes.
    pub fn members(&self) -> impl Iterator<Item = &str> {
        let nodes = self.cluster.config.nodes.iter();
        nodes.filter(|node| !node.is_remote() && !node.is_removed).map(|node| node.name.as_str())
    }

    /// Fails unless `name` is one of the [`members`](View::members).
    pub(crate) fn require_member(&self, ctx: &Ctx, name: &str) -> Done {
        if self.members().any(|member| member == name) {
            Ok(())
        } else if self.node(name).is_some() {
            Err(ctx.stop(messages::request_refused(format!(
                "'{name}' is not a cluster node; drain, reboot and return it yourself"
            ))))
        } else {
            Err(ctx.stop(messages::node_not_found(name)))
        }
    }

    /// Fails unless `name` is a member, or a remote or guest node. Only a member can judge the drain of those.
    pub(crate) async fn require_host(&self, ctx: &Ctx, name: &str) -> Done {
        if self.members().any(|member| member == name) {
            return Ok(());
        }
        let here = ctx.own_name().await;
        if !rhapsody_readiness::remote::names(&self.cluster.config).iter().any(|remote| remote == name) {
            Err(ctx.stop(messages::node_not_found(name)))
        } else if self.members().all(|member| member != here) {
            Err(ctx.stop(messages::request_refused(format!("run this on a cluster node, and name {name}"))))
        } else {
            Ok(())
        }
    }

    /// Whether the node is online, and is not joining, shutting down or unclean.
    pub fn is_online(&self, name: &str) -> bool {
        self.node(name)
            .is_some_and(|state| state.online && !state.pending && !state.shutdown && !state.is_unclean())
    }

    /// The names of all nodes, with remote and guest nodes.
    pub(crate) fn all_nodes(&self) -> BTreeSet<String> {
        let nodes = self.cluster.config.nodes.iter().filter(|node| !node.is_removed);
        nodes.map(|node| node.name.to_string()).collect()
    }

    pub fn online_members(&self) -> BTreeSet<String> {
        self.members().filter(|node| self.is_online(node)).map(str::to_owned).collect()
    }

    /// Describes a lack of quorum, a node that awaits its fencing, or one of `online` that has left.
    pub fn loss_since(&self, online: &BTreeSet<String>) -> Option<String> {
        let Cluster { config, observed, .. } = &self.cluster;
        let unclean =
            config.nodes.iter().find(|node| self.node(&node.name).is_some_and(NodeState::is_unclean));
        let left = online.iter().find(|node| !self.is_online(node));
        (unclean.map(|node| format!("{} awaits its fencing", node.name)))
            .or_else(|| left.map(|node| format!("{node} has left the cluster")))
            .or_else(|| (!observed.quorate).then(|| "the cluster has no quorum".to_owned()))
    }

    /// Returns a text such as `n2 is offline` if a node other than `except` is offline.
    pub(crate) fn other_node_offline(&self, except: &str) -> Option<String> {
        self.members()
            .find(|name| *name != except && !self.is_online(name))
            .map(|name| format!("{name} is offline"))
    }

    /// Describes a node other than `except` that is offline, in maintenance or in standby, unless the user accepts that.
    pub(crate) fn other_node_out(&self, except: &str, force: bool, consent: Consent) -> Option<String> {
        if force {
            return None;
        }
        let find = |is_out: fn(&NodeState) -> bool| {
            self.members().find(|name| *name != except && self.node(name).is_some_and(is_out))
        };
        let maintenance = find(|state| state.maintenance).map(|name| format!("{name} is in maintenance"));
        let standby = find(|state| state.standby).filter(|_| !consent.standby);
        let standby = standby.map(|name| format!("{name} is in standby (--accept-standby accepts that)"));
        self.other_node_offline(except).or(maintenance).or(standby)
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
            nodes.map(move |&node_index| Instance {
                primitive,
                id: &config[primitive].name,
                node: &config[node_index].name,
                promoted: observed[primitive].role == Role::Promoted,
                score: self.promotion_score(primitive, &observed[node_index]),
            })
        })
    }

    /// Whether an instance of the primitive is on the node in any state, also while it starts or stops.
    pub fn is_active_on(&self, id: &str, node: &str) -> bool {
        let Cluster { config, observed, .. } = &self.cluster;
        let mut instances = self.services().filter(|&primitive| config[primitive].name == id);
        instances.any(|primitive| {
            // The entry of a pending stop or demotion replaces the one that has shown the instance to be active.
            let leaving =
                observed[primitive].pending.filter(|it| matches!(it.task, Task::Stop | Task::Demote));
            let mut nodes = observed[primitive].active.iter().copied().chain(leaving.map(|it| it.node));
            nodes.any(|at| config[at].name == node)
        })
    }

    /// When the instance was started or changed its role, in seconds since 1970. After a refresh it is the time of that.
    pub fn running_since(&self, instance: &Instance) -> i64 {
        let Cluster { config, observed, .. } = &self.cluster;
        let histories = observed[instance.primitive].histories.iter();
        let records = histories
            .filter(|history| config[history.node].name == instance.node)
            .flat_map(|history| observed.records(history));
        let changes = records.filter(|record| record.interval_ms == 0 && record.task != Task::Notify);
        changes.map(|record| record.time).max().unwrap_or(0)
    }

    /// When the primitive was last stopped on the node, in seconds since 1970.
    pub fn stopped_at(&self, id: &str, node: &str) -> Option<i64> {
        let Cluster { config, observed, .. } = &self.cluster;
        let histories = observed[config.resource_or_instance(id)?].histories.iter();
        let records = histories.filter(|it| config[it.node].name == node).flat_map(|it| observed.records(it));
        records.filter(|record| record.task == Task::Stop).map(|record| record.time).max()
    }

    /// The promotion score on a node, or 0. An attribute with the instance number precedes one without.
    fn promotion_score(&self, primitive: ResourceIdx, node: &NodeState) -> i32 {
        let resource = &self.cluster.config[primitive];
        [&resource.id, &resource.name]
            .into_iter()
            .find_map(|id| Score::parse(node.attr(&promotion_score_attribute(id))?))
            .map_or(0, |score| score.0)
    }

    /// The enabled services that run nowhere, or are promoted nowhere.
    pub(crate) fn down_services(&self) -> BTreeSet<String> {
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
    pub(crate) fn top_level_id(&self, primitive: ResourceIdx) -> &str {
        &self.cluster.config[self.cluster.config.outermost(primitive)].name
    }

    /// Where each top-level resource runs or is promoted. Bundles and unpromoted clone instances are left out.
    pub(crate) fn placements(&self) -> BTreeSet<Placement> {
        let config = &self.cluster.config;
        let is_placed = |instance: &Instance| {
            config.bundle_of(instance.primitive).is_none()
                && (instance.promoted || config.clone_of(instance.primitive).is_none())
        };
        let placement_of = |instance: Instance| Placement {
            resource: self.top_level_id(instance.primitive).to_owned(),
            node: instance.node.to_owned(),
            promoted: instance.promoted,
        };
        self.instances().filter(is_placed).map(placement_of).collect()
    }

    /// The running instances of a top-level resource on a node, in any role.
    pub(crate) fn instances_at<'a>(&'a self, placement: &'a Placement) -> impl Iterator<Item = Instance<'a>> {
        self.instances().filter(move |instance| {
            instance.node == placement.node && self.top_level_id(instance.primitive) == placement.resource
        })
    }

    /// The enabled recurring monitors of a primitive.
    fn monitors(&self, primitive: ResourceIdx) -> impl Iterator<Item = &Operation> {
        let operations = self.cluster.config[primitive].operations.iter();
        operations.filter(|op| op.enabled && op.name == "monitor" && op.interval_ms > 0)
    }

    /// The interval of the most frequent monitor, in the role in which that is longest. `None` if there is no monitor.
    pub fn monitor_interval_ms(&self, primitive: ResourceIdx) -> Option<u64> {
        self.shortest_interval_ms(primitive, false).max(self.shortest_interval_ms(primitive, true))
    }

    fn shortest_interval_ms(&self, primitive: ResourceIdx, promoted: bool) -> Option<u64> {
        self.monitors(primitive).filter(|op| is_for_role(op, promoted)).map(|op| op.interval_ms).min()
    }

    /// How long it may take until all replicas have a promotion score again after a switchover.
    pub(crate) fn reattach_time(&self) -> Duration {
        let promotable = self.services().filter(|&primitive| self.cluster.config.is_promotable(primitive));
        let longest = promotable.map(|primitive| self.score_refresh_time(primitive)).max();
        longest.unwrap_or_default() * REATTACH_MONITORS
    }

    /// The time within which an agent replaces a promotion score from before the instance's start.
    pub fn score_refresh_time(&self, primitive: ResourceIdx) -> Duration {
        let intervals = [false, true].map(|promoted| self.shortest_interval_ms(primitive, promoted));
        let longest = intervals.into_iter().flatten().filter(|ms| *ms <= SCORE_MONITOR_MAX_MS).max();
        longest.map_or(Duration::ZERO, |ms| Duration::from_millis(ms + MONITOR_MARGIN_MS))
    }

    /// A sentence about what the cluster is busy with, for a user who waits.
    pub(crate) fn describe_activity(&self) -> String {
        let Cluster { config, observed, .. } = &self.cluster;
        let describe = |primitive: ResourceIdx| {
            let verb = match observed[primitive].pending?.task {
                Task::Start => "start",
                Task::Stop => "stop",
                Task::Promote => "promotion",
                Task::Demote => "demotion",
                Task::MigrateTo | Task::MigrateFrom => "migration",
                _ => return None,
            };
            Some(format!("the {verb} of {}", config[primitive].name))
        };
        let actions: BTreeSet<String> = self.services().filter_map(describe).collect();
        let subject =
            if actions.is_empty() { "the cluster to settle".to_owned() } else { comma_list(actions) };
        format!("Waiting for {subject}")
    }

    /// The fail count of a primitive's instances on a node.
    pub(crate) fn fail_count(&self, id: &str, node: &str) -> i32 {
        let Cluster { config, observed, .. } = &self.cluster;
        let instances = self.services().filter(|&primitive| config[primitive].name == id);
        let counts = instances.flat_map(|primitive| &observed[primitive].fail_counts);
        counts.filter(|count| config[count.node].name == node).map(|count| count.effective).max().unwrap_or(0)
    }

    /// Whether the recurring monitor for the instance's role has succeeded. True if it has no such monitor.
    pub fn is_monitored(&self, instance: &Instance) -> bool {
        let Cluster { config, observed, .. } = &self.cluster;
        let histories = observed[instance.primitive].histories.iter();
        let records = histories
            .filter(|history| config[history.node].name == instance.node)
            .flat_map(|history| observed.records(history));
        let succeeded_intervals: Vec<u64> = records
            .filter(|record| record.result == Verdict::Done)
            .map(|record| record.interval_ms.into())
            .collect();
        let monitors = self.monitors(instance.primitive).filter(|op| is_for_role(op, instance.promoted));
        let mut intervals = monitors.map(|op| op.interval_ms).peekable();
        intervals.peek().is_none() || intervals.any(|interval| succeeded_intervals.contains(&interval))
    }

    /// The services that have a fail count, on each node.
    pub fn failures(&self) -> BTreeSet<Failure> {
        let Cluster { config, observed, .. } = &self.cluster;
        let mut failures = BTreeSet::new();
        for primitive in self.services() {
            let counts = observed[primitive].fail_counts.iter().filter(|count| count.effective > 0);
            failures.extend(counts.map(|count| Failure {
                id: config[primitive].name.to_string(),
                node: config[count.node].name.to_string(),
                time: count.last_failure.unwrap_or(0),
            }));
        }
        failures
    }

    /// Describes a failure, with the operation and the agent's reason if the history has them.
    pub fn describe_failure(&self, failure: &Failure) -> String {
        let (id, node) = (failure.id.as_str(), failure.node.as_str());
        let status = Status::new(&self.cib, self.now);
        let action = status.failures.iter().find(|action| {
            let key = action.op_key.as_deref().unwrap_or(&action.id);
            action.node == node && primitive_in_key(key, &format!("_{}_", action.task)) == Some(id)
        });
        let Some(action) = action else { return format!("{id} failed on {node}") };
        let result = match action.exit_reason.as_str() {
            // An execution status of 0 means that the agent has finished, so its exit code is meaningful.
            "" if action.status_code == 0 => action.rc_text,
            "" => action.status,
            reason => reason,
        };
        format!("the {} of {id} failed on {node} ({result})", action.task)
    }
}

/// Whether the monitor is one of a running instance in this role.
fn is_for_role(monitor: &Operation, promoted: bool) -> bool {
    (monitor.role == Some(Role::Promoted)) == promoted && monitor.role != Some(Role::Stopped)
}

/// Extracts `db` from an operation key such as `db:1_start_0`, in which `task_part` is `_start_`.
fn primitive_in_key<'a>(key: &'a str, task_part: &str) -> Option<&'a str> {
    let (instance, _interval) = key.rsplit_once(task_part)?;
    instance.split(':').next()
}
