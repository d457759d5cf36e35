//! Where the resources of one CIB run, and the reasons for it.

use super::Shortfall;
use rhapsody_api::{Message, messages};
use rhapsody_cib::{Cib, Element, Role, Score, duration, nvpair};
use rhapsody_host::unix_seconds;
use rhapsody_ops::resource::{check, tree};
use rhapsody_scheduler::explain::explain;
use rhapsody_status::{Entry, Failure, Resource, Status};
use std::collections::{BTreeSet, HashMap};
use std::time::Duration;

pub type Nodes = BTreeSet<String>;

/// A promotion score is expected within this many monitor intervals.
const PROMOTION_MONITORS: u32 = 2;

/// The status of one CIB, indexed by resource id.
pub struct Placement<'a> {
    cib: &'a Cib,
    status: Status,
    /// The element of each resource, and the index of the entry of the status that contains it.
    index: HashMap<&'a str, (Element, Option<usize>)>,
}

impl<'a> Placement<'a> {
    pub fn new(cib: &'a Cib) -> Placement<'a> {
        let status = Status::new(cib, unix_seconds() as i64);
        let entries: HashMap<&str, usize> = status.resources.iter().map(Entry::id).zip(0..).collect();
        let all = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
        let index = all
            .filter(|element| tree::is_resource(cib, *element))
            .filter_map(|element| {
                let entry = entries.get(cib.attr(tree::top(cib, element), "id")?).copied();
                Some((cib.attr(element, "id")?, (element, entry)))
            })
            .collect();
        Placement { cib, status, index }
    }

    pub fn exists(&self, id: &str) -> bool {
        self.index.contains_key(id)
    }

    fn element(&self, id: &str) -> Option<Element> {
        self.index.get(id).map(|(element, _)| *element)
    }

    fn entry(&self, id: &str) -> Option<&Entry> {
        self.status.resources.get(self.index.get(id)?.1?)
    }

    /// The primitives of a resource. A bundle without a primitive yields its own id, which represents its containers.
    pub fn primitives(&self, id: &str) -> Vec<String> {
        let Some(element) = self.element(id) else { return Vec::new() };
        let inner = tree::primitives_in(self.cib, element);
        match inner.is_empty() && self.cib.name(element) == "bundle" {
            true => vec![id.to_owned()],
            false => inner.into_iter().map(|primitive| tree::id(self.cib, primitive)).collect(),
        }
    }

    fn instances(&self, id: &str) -> Vec<&Resource> {
        let Some(entry) = self.entry(id) else { return Vec::new() };
        let ids = self.primitives(id);
        let belongs =
            |instance: &&Resource| ids.iter().any(|id| id == entry.id() || id == base_name(&instance.id));
        entry.primitives().into_iter().filter(belongs).collect()
    }

    fn nodes(&self, id: &str, counts: impl Fn(&Resource) -> bool) -> Nodes {
        let active = self.instances(id).into_iter().filter(|instance| instance.active && counts(instance));
        active.flat_map(|instance| &instance.nodes).map(|node| node.name.clone()).collect()
    }

    /// The nodes where the resource is active, or with `promoted` only those where it is promoted.
    pub fn active(&self, id: &str, promoted: bool) -> Nodes {
        self.nodes(id, |instance| !promoted || instance.role == "Promoted")
    }

    /// Like [`Placement::active`], without the instances that are blocked after a failure.
    pub fn healthy(&self, id: &str, promoted: bool) -> Nodes {
        self.nodes(id, |instance| !is_blocked(instance) && (!promoted || instance.role == "Promoted"))
    }

    pub fn runs(&self, id: &str) -> bool {
        !self.healthy(id, false).is_empty()
    }

    /// The values of a meta attribute on the resource and on its parents.
    fn meta(&self, element: Option<Element>, name: &'static str) -> impl Iterator<Item = &'a str> + use<'a> {
        let cib = self.cib;
        let all = std::iter::successors(element, move |inner| tree::parent(cib, *inner));
        all.filter_map(move |owner| nvpair::value(cib, owner, "meta_attributes", name))
    }

    fn has_target_role(&self, element: Option<Element>, role: Role) -> bool {
        self.meta(element, "target-role").any(|value| Role::parse(value) == Some(role))
    }

    /// Whether the resource is configured to be stopped, or follows such a member in its group.
    pub fn is_disabled(&self, id: &str) -> bool {
        let Some(element) = self.element(id) else { return false };
        let group = tree::parent(self.cib, element).filter(|parent| self.cib.name(*parent) == "group");
        let members = group.map(|group| tree::members(self.cib, group)).unwrap_or_default();
        let mut needed = members.into_iter().take_while(|member| *member != element).chain([element]);
        needed.any(|member| self.has_target_role(Some(member), Role::Stopped))
            || self.instances(id).iter().any(|instance| instance.disabled)
            || matches!(self.entry(id), Some(Entry::Clone(clone)) if clone.max == 0)
    }

    pub fn is_managed(&self, id: &str) -> bool {
        self.instances(id).iter().all(|instance| instance.managed || is_blocked(instance))
    }

    /// Whether the resource should have a promoted instance here. With a ticket, that instance may be at another site.
    pub fn is_promotable(&self, id: &str) -> bool {
        let (Some(Entry::Clone(clone)), element) = (self.entry(id), self.element(id)) else { return false };
        let mut constraints = self.cib.constraints().into_iter().flat_map(|all| self.cib.children(all));
        let needs_ticket = |constraint| {
            let names_clone =
                |child| ["rsc", "id"].iter().any(|key| self.cib.attr(child, key) == Some(&clone.id));
            self.cib.name(constraint) == "rsc_ticket"
                && (names_clone(constraint) || self.cib.descendants(constraint).any(names_clone))
        };
        clone.promotable
            && !self.has_target_role(element, Role::Unpromoted)
            && !self
                .meta(element, "promoted-max")
                .chain(self.meta(element, "master-max"))
                .any(|max| max == "0")
            && !constraints.any(needs_ticket)
    }

    /// The time that the resource's agent may need to set a promotion score.
    pub fn promotion_time(&self, id: &str) -> Duration {
        let operations = self.element(id).into_iter().flat_map(|element| self.cib.descendants(element));
        let monitors = operations.filter(|op| self.cib.attr(*op, "name") == Some("monitor"));
        let longest = monitors.filter_map(|op| duration::parse_ms(self.cib.attr(op, "interval")?)).max();
        Duration::from_millis(longest.unwrap_or(0).min(u32::MAX.into())) * PROMOTION_MONITORS
    }

    /// The resource's failures from which it has not recovered on that node. After a failed promotion, only a promotion
    /// counts as a recovery.
    fn failures(&self, id: &str) -> Vec<&Failure> {
        let is_of_resource = |failure: &&Failure| {
            let key = failure.op_key.as_deref().unwrap_or(&failure.id);
            key.rsplit_once(&format!("_{}_", failure.task))
                .is_some_and(|(instance, _)| base_name(instance) == id)
        };
        let is_unrecovered =
            |failure: &&Failure| !self.healthy(id, failure.task == "promote").contains(&failure.node);
        self.status.failures.iter().filter(is_of_resource).filter(is_unrecovered).collect()
    }

    pub fn has_failed(&self, id: &str) -> bool {
        !self.failures(id).is_empty()
    }

    /// Whether a clone runs fewer instances than it may, because one failed to start.
    pub fn lacks_failed_instance(&self, id: &str) -> bool {
        let Some(Entry::Clone(clone)) = self.entry(id) else { return false };
        let running =
            self.instances(id).into_iter().filter(|instance| instance.active && !is_blocked(instance));
        running.count() < usize::try_from(clone.max).unwrap_or(0)
            && self.failures(id).iter().any(|failure| failure.task == "start")
    }

    /// Reports the nodes of each role.
    pub fn message(&self, id: &str) -> Message {
        let role_of = |instance: &Resource| match instance.role {
            role @ ("Promoted" | "Unpromoted") => role,
            _ => "Started",
        };
        let of_role =
            |role| (role, self.nodes(id, |instance| !is_blocked(instance) && role_of(instance) == role));
        let roles = ["Promoted", "Unpromoted", "Started"].map(of_role);
        let active_roles: Vec<_> = roles.into_iter().filter(|(_, nodes)| !nodes.is_empty()).collect();
        match active_roles.is_empty() {
            true => messages::resource_does_not_run(id),
            false => messages::resource_running_on_nodes(id, &active_roles),
        }
    }

    /// Explains a shortfall of `resource` by its failed operations, or else by the scheduler's reasons if
    /// `may_schedule`.
    pub fn reason(&self, shortfall: &Shortfall, resource: &str, may_schedule: bool) -> String {
        let (Shortfall::Stopped(id) | Shortfall::Active(id) | Shortfall::Unpromoted(id)) = shortfall;
        let mut causes: Vec<String> =
            self.failures(id).into_iter().map(|failure| describe(id, failure)).collect();
        for check in check::of_service(self.cib, id).into_iter().map(|check| tree::id(self.cib, check)) {
            causes.extend(self.failures(&check).into_iter().map(|failure| describe(&check, failure)));
        }
        if causes.is_empty() {
            causes.extend(match shortfall {
                Shortfall::Unpromoted(_) if self.healthy(id, true).is_empty() => {
                    Some("no instance is promoted".to_owned())
                }
                Shortfall::Unpromoted(_) => Some("the promoted role has not moved".to_owned()),
                _ if id == resource => None,
                Shortfall::Stopped(_) => Some(format!("'{id}' is stopped")),
                Shortfall::Active(_) => Some(format!("'{id}' is still active")),
            });
            causes.extend(may_schedule.then(|| self.obstacles(id, shortfall)).into_iter().flatten());
            causes.push(format!("see 'rhapsody resource why {id}'"));
        }
        causes.join("; ")
    }

    /// The cluster's and the scheduler's reasons for a shortfall.
    fn obstacles(&self, id: &str, shortfall: &Shortfall) -> Vec<String> {
        let summary = &self.status.summary;
        let mut causes: Vec<String> =
            (!summary.quorate).then(|| "the cluster has no quorum".to_owned()).into_iter().collect();
        causes.extend(
            self.status
                .nodes
                .iter()
                .filter(|node| node.unclean)
                .map(|node| format!("{} is not fenced yet", node.name)),
        );
        let no_device = self.status.warnings.iter().filter(|warning| warning.code == "NO_STONITH");
        causes.extend(no_device.map(|_| "fencing is enabled, and there is no fence device".to_owned()));
        let Some(reasons) = explain(self.cib, summary.last_update, id).unwrap_or_default().pop() else {
            return causes;
        };
        causes.extend(reasons.conditions);
        for node in reasons.nodes.iter().filter(|_| matches!(shortfall, Shortfall::Stopped(_))) {
            let bans = node.parts.iter().filter(|part| Score(part.score) == Score::MINUS_INFINITY);
            let first = node.obstacles.iter().copied().chain(bans.map(|part| part.text.as_str())).next();
            causes.extend(first.map(|text| format!("on {}: {text}", node.node)));
        }
        causes
    }
}

/// Strips the instance number from a resource id.
fn base_name(instance: &str) -> &str {
    instance.split_once(':').map_or(instance, |(name, _)| name)
}

fn is_blocked(instance: &Resource) -> bool {
    instance.failed && instance.blocked
}

fn describe(id: &str, failure: &Failure) -> String {
    let result = if failure.status_code == 0 { failure.rc_text } else { failure.status };
    let detail =
        if failure.exit_reason.is_empty() { String::new() } else { format!(": {}", failure.exit_reason) };
    format!("{} of '{id}' failed on {} ({result}{detail})", failure.task, failure.node)
}
