//! `node return`: ends a standby. The next node may be drained once this node's instances are back.

use crate::consent::Consent;
use crate::drain::{active_drain, undo};
use crate::follow::{Pace, Progress, follow, follow_for};
use crate::gate::{self, Change, Step};
use crate::preferences::{self, OF_DRAIN, Preference, Terms};
use crate::records::{self, DRAIN, Drain, Instances, SET_BY_DRAIN, STANDBY_REASON};
use crate::view::{Instance, Placement, View};
use crate::{Awaited, Ctx, Done, Stop, update_cib};
use rhapsody_cib::{Cib, Role, duration, ids, nvpair};
use rhapsody_readiness::{Site, outlook};
use rhapsody_reports::{Report, messages};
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
    view.require_host(ctx, node).await?;
    end_transient_standby(ctx, &view, node).await?;
    if force {
        if let Some(loss) = loss_at_return(&view, node) {
            ctx.warning(messages::replica_behind(&loss));
        }
        let edit = |cib: &mut Cib| {
            end_standby(cib, node);
            Ok(())
        };
        update_cib(ctx, edit).await?;
        return remove_record(ctx, node).await;
    }
    run(ctx, node, pace, By::User).await?;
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

/// Who ends a standby.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum By {
    User,
    Reboot,
}

/// Describes what the end of the node's standby would lose, if the cluster then promoted old data.
fn loss_at_return(view: &View, node: &str) -> Option<String> {
    let record = active_drain(&view.cib, node)?;
    let id = undo::without_primary(view, &record)?;
    Some(format!(
        "{id} has no primary, so its instance on {node} may be promoted without the writes since the drain"
    ))
}

/// Gives a missing primary the time to come back. If it does not, only a user may go on. Without `--force` that needs
/// the node with the newer data to be gone, so that no cleanup can help.
async fn require_primaries(ctx: &Ctx, node: &str, pace: Pace, by: By) -> Done {
    let evaluate =
        |view: &View| loss_at_return(view, node).map_or(Progress::Reached(Duration::ZERO), Progress::Stuck);
    let Some(loss) = follow(ctx, pace, evaluate).await?.into_failure() else { return Ok(()) };
    let view = ctx.view().await?;
    let record = active_drain(&view.cib, node).unwrap_or_default();
    let id = undo::without_primary(&view, &record).unwrap_or_default();
    let has_failed_copy =
        view.failures().iter().any(|failure| failure.node != node && view.is_online(&failure.node));
    if by == By::User && !has_failed_copy {
        ctx.warning(messages::replica_behind(&loss));
        return Ok(());
    }
    let advice = if has_failed_copy {
        format!("; repair {id}, and run 'rhapsody resource cleanup'")
    } else {
        String::new()
    };
    Err(fail(ctx, node, format!("{loss}{advice}")))
}

/// Reports a failure that `node return --force` overrides.
fn fail(ctx: &Ctx, node: &str, reason: String) -> Stop {
    ctx.fail(Report::error(messages::node_return_failed(node, reason)).forceable("FORCE"))
}

/// Waits for the node to join, ends its standby, and waits for its instances.
pub(super) async fn run(ctx: &Ctx, node: &str, pace: Pace, by: By) -> Done {
    let mut is_loss_accepted = false;
    loop {
        let view = ctx.view().await?;
        // Wait until the start state is applied, because it would put the node in standby again.
        let has_joined = view.node(node).is_some_and(|state| state.attr(START_STATE).is_none());
        let is_ready = has_joined && view.is_online(node) && view.cluster.observed.quorate;
        if is_ready && !is_loss_accepted && loss_at_return(&view, node).is_some() {
            require_primaries(ctx, node, pace, by).await?;
            is_loss_accepted = by == By::User && loss_at_return(&*ctx.view().await?, node).is_some();
            continue;
        }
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
        ctx.show_wait(format!("Waiting for {node} to join"));
        ctx.pause(pace.poll).await;
    }
}

/// Waits until the instances of a node whose standby has ended run and have caught up. Then it moves back the services
/// of a drain that was undone, and removes the record of the drain.
pub(super) async fn complete(ctx: &Ctx, node: &str, pace: Pace) -> Done {
    // The prediction is slow, and only the configuration can change its result.
    let mut banned = (None, BTreeSet::new());
    let evaluate = |view: &View| {
        let epoch = Some(view.cib.version().epoch);
        if banned.0 != epoch && view.is_online(node) {
            banned = (epoch, banned_clones(view, node));
        }
        progress(view, node, &banned.1)
    };
    if let Some(reason) = follow_for(ctx, pace, Awaited::On(node.to_owned()), evaluate).await?.into_failure()
    {
        return Err(if reason == STANDBY_AGAIN {
            ctx.stop(messages::node_return_failed(node, reason))
        } else {
            fail(ctx, node, reason)
        });
    }
    let fail = |reason: String| ctx.stop(messages::node_return_failed(node, reason));
    let record = records::read::<Drain>(&ctx.view().await?.cib, node, DRAIN).unwrap_or_default();
    let mut homes =
        record.start.filter(|_| record.undone.is_some()).map(|start| start.homes).unwrap_or_default();
    // No role is ever moved back, and a service that moves back could take one along.
    if homes.iter().any(|home| home.promoted) && !ctx.is_planted("UndoesAfterPromotion") {
        homes.clear();
    }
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
    let settled =
        follow_for(ctx, pace, Awaited::On(node.to_owned()), |_| Progress::Reached(Duration::ZERO)).await?;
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
    Ok(follow_for(ctx, pace, Awaited::On(node.to_owned()), evaluate).await?.into_failure())
}

/// Removes the record and the constraints of a drain, unless the node is in standby again.
async fn remove_record(ctx: &Ctx, node: &str) -> Done {
    let edit = |cib: &mut Cib| {
        if records::is_on(cib, node, "standby") {
            return Ok(None);
        }
        let record = records::read::<Drain>(cib, node, DRAIN);
        records::set(cib, node, DRAIN, "");
        if records::get(cib, node, STANDBY_REASON) == Some(SET_BY_DRAIN) {
            records::set(cib, node, STANDBY_REASON, "");
        }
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

/// The clones that ran on the node before its drain, and that the configuration now keeps off it.
///
/// The prediction gives the node the transient attributes of another. So a clone that stays away because of the node's
/// health or connectivity is not among them.
pub(super) fn banned_clones(view: &View, node: &str) -> BTreeSet<String> {
    let record = records::read::<Drain>(&view.cib, node, DRAIN).unwrap_or_default();
    let mut missing: BTreeSet<String> =
        record.clones.into_keys().filter(|id| !view.is_active_on(id, node)).collect();
    if missing.is_empty() || view.node(node).is_none_or(|state| state.standby || state.maintenance) {
        return BTreeSet::new();
    }
    let mut cib = view.cib.clone();
    let attributes_of = |cib: &Cib, node: &str| cib.child(cib.node_state(node)?, "transient_attributes");
    let is_in_service =
        |other: &&str| view.is_online(other) && view.node(other).is_some_and(|state| !state.standby);
    let model = view.members().filter(|other| *other != node).find(is_in_service);
    if let (Some(state), Some(model)) = (cib.node_state(node), model) {
        if let Some(own) = attributes_of(&cib, node) {
            cib.remove(own);
        }
        if let Some(attributes) = attributes_of(&view.cib, model) {
            cib.copy_from(state, usize::MAX, &view.cib, attributes);
        }
    }
    let settled = View::new(outlook(&cib, &Site::new(view.now, None)).cib, view.now);
    missing.retain(|id| !settled.is_active_on(id, node));
    missing
}

/// Evaluates whether the node's clone instances run again, except the `banned` ones, and its replicas have caught up.
pub(super) fn progress(view: &View, node: &str, banned: &BTreeSet<String>) -> Progress {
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
        Some(record) => progress_of_instances(view, node, &record, banned),
        None => Progress::Reached(Duration::ZERO),
    }
}

/// Compares the instances with those that the drain has recorded.
fn progress_of_instances(view: &View, node: &str, record: &Drain, banned: &BTreeSet<String>) -> Progress {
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
        if config[primitive].target_role == Some(Role::Stopped) || (banned.contains(id) && !runs_on_node(id))
        {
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
