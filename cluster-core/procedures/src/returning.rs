//! `node return`: ends a standby. The next node may be drained once this node's instances are back.

use crate::consent::Consent;
use crate::follow::{Pace, Progress, follow};
use crate::gate::{self, Change, Step};
use crate::preferences::{self, OF_DRAIN, Preference, Terms};
use crate::records::{self, DRAIN, Drain, Instances, STANDBY_REASON};
use crate::view::{Instance, Placement, View};
use crate::{Ctx, Done, update_cib};
use rhapsody_api::messages;
use rhapsody_cib::{Cib, Role, duration, ids, nvpair};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// The transient attribute that the core sets together with `standby`, for `PCMK_node_start_state`.
pub const START_STATE: &str = "#start-state";
const STANDBY_AGAIN: &str = "it was put in standby again";
/// The default of the parameter `dampen` in the agents `ping` and `ifspeed`.
const DEFAULT_DAMPEN_MS: u64 = 5000;
const DAMPEN_MARGIN_MS: u64 = 1000;

/// Returns a node on which the cluster runs or is starting. `force` only ends the standby and removes the record of the
/// drain.
pub async fn command(ctx: &Ctx, node: &str, force: bool, deadline: Instant) -> Done {
    let pace = Pace { deadline, ..Pace::within(ctx, Duration::ZERO) };
    let view = ctx.view().await?;
    view.require_member(ctx, node)?;
    end_transient_standby(ctx, &view, node).await?;
    if force {
        let edit = |cib: &mut Cib| {
            end_standby(cib, node);
            Ok(())
        };
        update_cib(ctx, edit).await?;
        return remove_record(ctx, node).await;
    }
    run(ctx, node, pace).await?;
    ctx.info(messages::node_returned(node));
    Ok(())
}

/// Stores the consent in these force flags for the node's return, which any pcsd may complete.
pub async fn store_consent(ctx: &Ctx, node: &str, flags: &[String]) -> Done {
    if !Consent::from_flags(flags).unchecked_replicas {
        return Ok(());
    }
    let edit = |cib: &mut Cib| {
        if let Some(record) = records::read::<Drain>(cib, node, DRAIN) {
            records::write(cib, node, DRAIN, &Drain { accepts_unchecked_replicas: true, ..record });
        }
        Ok(())
    };
    update_cib(ctx, edit).await
}

/// Ends a standby that lasts until the node's reboot. That of a start state is made permanent first.
async fn end_transient_standby(ctx: &Ctx, view: &View, node: &str) -> Done {
    if !view.is_online(node) || view.attribute(node, START_STATE).is_some() {
        return Ok(());
    }
    ctx.set_attribute(node, "standby", None).await
}

/// Keeps the promoted roles where they are while a drained node returns. A location constraint could otherwise promote
/// its replica as soon as that has started, before it has the data.
#[derive(Default)]
pub struct Hold {
    preferences: Vec<Preference>,
    began: i64,
}

impl Hold {
    pub async fn prepare(ctx: &Ctx, node: &str) -> Done<Hold> {
        let hold = Hold::new(&*ctx.view().await?, node);
        preferences::activate(ctx, &hold.preferences, hold.began).await;
        Ok(hold)
    }

    pub fn new(view: &View, node: &str) -> Hold {
        let Some(record) = records::read::<Drain>(&view.cib, node, DRAIN) else { return Hold::default() };
        let is_held = |placement: &Placement| {
            placement.promoted
                && placement.node != node
                && view.instances_at(placement).any(|instance| record.clones.contains_key(instance.id))
        };
        let preferences =
            view.placements().into_iter().filter(is_held).map(Preference::destination).collect();
        Hold { preferences, began: record.reason.since }
    }

    fn store(&self, cib: &mut Cib) {
        preferences::remove(cib, OF_DRAIN);
        preferences::add(
            cib,
            &self.preferences,
            &Terms { work: OF_DRAIN, began: Some(self.began), ..Terms::default() },
        );
    }
}

/// Begins the return of a node.
pub(super) fn begin(cib: &mut Cib, node: &str, hold: &Hold) {
    if records::is_on(cib, node, "standby") {
        hold.store(cib);
    }
    end_standby(cib, node);
}

/// Removes the node's `standby` attribute and its recorded reason.
pub(super) fn end_standby(cib: &mut Cib, node: &str) {
    records::set(cib, node, "standby", "");
    records::set(cib, node, STANDBY_REASON, "");
}

/// Waits for the node to join, ends its standby, and waits for its instances.
pub(super) async fn run(ctx: &Ctx, node: &str, pace: Pace) -> Done {
    loop {
        let view = ctx.view().await?;
        // Wait until the start state is applied, because it would put the node in standby again.
        let has_joined = view.node(node).is_some_and(|state| state.attr(START_STATE).is_none());
        let is_ready = has_joined && view.is_online(node) && view.cluster.observed.quorate;
        if is_ready {
            let hold = Hold::prepare(ctx, node).await?;
            if view.update_if_unchanged(ctx, |cib| begin(cib, node, &hold)).await? {
                return complete(ctx, node, pace).await;
            }
        }
        if ctx.instant() >= pace.deadline {
            let reason = "it has not joined a partition with quorum";
            return Err(ctx.stop(messages::node_return_failed(node, reason)));
        }
        ctx.pause(pace.poll).await;
    }
}

/// Waits until the instances of a node whose standby has ended run and have caught up. Then it moves back the services
/// of a drain that was undone, and removes the record of the drain.
pub(super) async fn complete(ctx: &Ctx, node: &str, pace: Pace) -> Done {
    let fail = |reason: String| ctx.stop(messages::node_return_failed(node, reason));
    if let Some(reason) = follow(ctx, pace, |view| progress(view, node)).await?.into_failure() {
        return Err(fail(reason));
    }
    let record = records::read::<Drain>(&ctx.view().await?.cib, node, DRAIN).unwrap_or_default();
    let homes = record.start.filter(|_| record.undone.is_some()).map(|start| start.homes).unwrap_or_default();
    let preferences: Vec<Preference> = homes.iter().cloned().map(Preference::destination).collect();
    let consent = Consent { unchecked_replicas: record.accepts_unchecked_replicas, ..Consent::default() };
    let step = Step {
        change: Some(Change::Return(node.to_owned(), preferences.clone())),
        consent,
        ..Step::default()
    };
    let is_out = |view: &View| records::is_on(&view.cib, node, "standby").then(|| STANDBY_AGAIN.to_owned());
    gate::pass(ctx, &step, Some(pace.deadline), is_out).await?.map_err(|refusal| fail(refusal.reason))?;

    let failure =
        move_back(ctx, node, &homes, Hold { preferences, began: record.reason.since }, pace).await?;
    remove_record(ctx, node).await?;
    // The end of the hold may move a promoted role back.
    let settled = follow(ctx, pace, |_| Progress::Reached(Duration::ZERO)).await?;
    failure.or(settled.into_failure()).map_or(Ok(()), |reason| Err(fail(reason)))
}

/// Moves the services to their homes. Returns the reason if one does not arrive.
async fn move_back(
    ctx: &Ctx,
    node: &str,
    homes: &BTreeSet<Placement>,
    hold: Hold,
    pace: Pace,
) -> Done<Option<String>> {
    if homes.is_empty() {
        return Ok(None);
    }
    preferences::activate(ctx, &hold.preferences, hold.began).await;
    let edit = |cib: &mut Cib| {
        if records::read::<Drain>(cib, node, DRAIN).is_some_and(|record| record.reason.since == hold.began) {
            hold.store(cib);
        }
        Ok(())
    };
    update_cib(ctx, edit).await?;
    let evaluate = |view: &View| match homes.difference(&view.placements()).next() {
        Some(home) => Progress::Stuck(format!("{} has not moved back to it", home.resource)),
        None => Progress::Reached(Duration::ZERO),
    };
    Ok(follow(ctx, pace, evaluate).await?.into_failure())
}

/// Removes the record and the constraints of a drain, unless the node is in standby again.
async fn remove_record(ctx: &Ctx, node: &str) -> Done {
    let edit = |cib: &mut Cib| {
        if records::is_on(cib, node, "standby") {
            return Ok(None);
        }
        let record = records::read::<Drain>(cib, node, DRAIN);
        records::set(cib, node, DRAIN, "");
        if record.is_some() {
            preferences::remove(cib, OF_DRAIN);
        }
        Ok(record)
    };
    if let Some(record) = update_cib(ctx, edit).await? {
        preferences::deactivate(ctx, record.reason.since).await;
    }
    Ok(())
}

/// Evaluates whether the node's clone instances run again, and its replicas have caught up.
pub(super) fn progress(view: &View, node: &str) -> Progress {
    if records::is_on(&view.cib, node, "standby") {
        return Progress::Failed(STANDBY_AGAIN.to_owned());
    }
    if !view.is_online(node) {
        return Progress::Waiting("it is offline".to_owned());
    }
    if view.node(node).is_some_and(|state| state.maintenance) {
        let reason = format!("it is in maintenance; end that with 'rhapsody node unmaintenance {node}'");
        return Progress::Failed(reason);
    }
    if view.node(node).is_some_and(|state| state.standby) {
        return Progress::Stuck(
            "it is still in standby, until its reboot or because of a failure".to_owned(),
        );
    }
    match records::read::<Drain>(&view.cib, node, DRAIN) {
        Some(record) => progress_of_instances(view, node, &record),
        None => Progress::Reached(Duration::ZERO),
    }
}

/// Compares the instances with those that the drain has recorded.
fn progress_of_instances(view: &View, node: &str, record: &Drain) -> Progress {
    let config = &view.cluster.config;
    let instances: Vec<Instance> = view.instances().collect();
    let runs_on_node = |id: &str| instances.iter().any(|instance| instance.id == id && instance.node == node);
    let unrecovered = view.failures().into_iter().find(|failure| {
        failure.node == node && failure.time >= record.reason.since && !runs_on_node(&failure.id)
    });
    if let Some(failure) = unrecovered {
        return Progress::Stuck(view.describe_failure(&failure));
    }

    let mut hold = Duration::ZERO;
    for (id, before) in &record.clones {
        // The clone may have been removed or disabled since the drain.
        let Some(primitive) = view.services().find(|&primitive| config[primitive].name == *id) else {
            continue;
        };
        if config[primitive].target_role == Some(Role::Stopped) {
            continue;
        }
        let siblings: Vec<&Instance> = instances.iter().filter(|instance| instance.id == id).collect();
        if !runs_on_node(id) && siblings.len() < before.running {
            return Progress::Waiting(format!("{id} does not run on it"));
        }
        if config.is_promotable(primitive) {
            if !has_caught_up(&siblings, node, before) {
                return Progress::Waiting(format!("the replica of {id} has not caught up"));
            }
            hold = hold.max(view.score_refresh_time(primitive));
        }
        hold = hold.max(dampening_time(&view.cib, id).unwrap_or_default());
    }
    Progress::Reached(hold)
}

/// The time from the start of a connectivity monitor until its attribute is in the CIB. Until then a rule may ban the
/// services from the node, and the next drain would be refused.
fn dampening_time(cib: &Cib, id: &str) -> Option<Duration> {
    let primitive = ids::find(cib, id)?;
    if !matches!(cib.attr(primitive, "type"), Some("ping" | "ifspeed")) {
        return None;
    }
    let dampen =
        cib.children_named(primitive, "instance_attributes").find_map(|set| nvpair::get(cib, set, "dampen"));
    let ms = dampen.and_then(duration::parse_ms).unwrap_or(DEFAULT_DAMPEN_MS);
    Some(Duration::from_millis(ms.min(u32::MAX.into()) + DAMPEN_MARGIN_MS))
}

/// Whether the node's replica is promotable, or as many replicas as before the drain are. Some agents give only one
/// replica a score at a time, and that may now be another one.
fn has_caught_up(replicas: &[&Instance], node: &str, before: &Instances) -> bool {
    let promotable = || replicas.iter().filter(|replica| replica.promoted || replica.score >= before.score);
    promotable().any(|replica| replica.node == node) || promotable().count() >= before.promotable
}
