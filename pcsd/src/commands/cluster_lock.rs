//! What all nodes share is changed by one command at a time in the whole cluster: it has the turn at every
//! node that answers, from before it reads until all nodes have what it wrote.
//!
//! At every node and not at a chosen one, so that nobody has to agree on which that is: two who reach any
//! node in common meet there, whatever else is down, cut off, or just joining or leaving. Of two who meet
//! half way the one who came first stays, the other gives back what he has. A turn is a lease: who crashes
//! is in nobody's way for longer than that. A node that does not know of turns yet has no say.

use super::{Ctx, Done};
use crate::app::App;
use crate::auth::User;
use crate::cluster_files;
use crate::peers;
use crate::permissions::{Access, Permission};
use rhapsody_api::messages;
use rhapsody_rest as rest;
use rhapsody_rest::cluster::Holder;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use tokio::sync::oneshot;

const LEASE: Duration = Duration::from_secs(15);
const RENEWAL: Duration = Duration::from_secs(5);
/// So long another one is waited for: longer than for one who crashed.
pub const PATIENCE: Duration = Duration::from_secs(20);
const PAUSE_MIN: Duration = Duration::from_millis(20);
const PAUSE_MAX: Duration = Duration::from_millis(250);

/// The turn at this node.
#[derive(Default)]
pub struct Place(Mutex<Option<(Holder, Instant)>>);

impl Place {
    fn now(&self) -> MutexGuard<'_, Option<(Holder, Instant)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Gives or renews it; who has it, where that is somebody else.
    fn take(&self, wanted: &Holder) -> Option<Holder> {
        let mut place = self.now();
        match &*place {
            Some((holder, until)) if holder.id != wanted.id && *until > Instant::now() => {
                Some(holder.clone())
            }
            _ => {
                *place = Some((wanted.clone(), Instant::now() + LEASE));
                None
            }
        }
    }

    fn leave(&self, id: &str) {
        let mut place = self.now();
        if place.as_ref().is_some_and(|(holder, _)| holder.id == id) {
            *place = None;
        }
    }
}

/// Another node's request for the turn at this one; the answer is who has it instead.
pub async fn at_this_node(ctx: &Ctx, asking: Holder) -> Done<Option<Holder>> {
    if !Access::Needs(Permission::Full).allows(&ctx.user, &ctx.app.paths) {
        return Err(ctx.stop(messages::not_authorized_to_change_all_nodes()));
    }
    if asking.what.is_none() {
        ctx.app.alone.leave(&asking.id);
        return Ok(None);
    }
    Ok(ctx.app.alone.take(&asking))
}

/// The turn in the whole cluster, until this is dropped.
pub struct Turn(#[allow(dead_code)] oneshot::Sender<()>);

/// Waits for the turn; where that takes longer than `patience`, what the other one does. `more`: hosts that
/// the command makes nodes of this cluster.
pub async fn take(
    app: &Arc<App>,
    what: String,
    more: &BTreeSet<String>,
    patience: Duration,
) -> Result<Turn, String> {
    let came = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default().as_millis();
    let wanted = Holder { id: format!("{came:016}-{}", uuid::Uuid::new_v4().simple()), what: Some(what) };
    let deadline = Instant::now() + patience;
    let mut pause = PAUSE_MIN;
    let mut asked = BTreeSet::new();
    let mut answering: Vec<String> = Vec::new();
    loop {
        let new: Vec<String> = others(app, more).difference(&asked).cloned().collect();
        asked.extend(new.iter().cloned());
        answering.extend(new);
        let Some(other) = take_at(app, &mut answering, &wanted).await else {
            // Who had the turn before may have changed which nodes there are.
            if others(app, more).is_subset(&asked) {
                return Ok(hold(app.clone(), asked.into_iter().collect(), wanted));
            }
            continue;
        };
        let is_late = Instant::now() >= deadline;
        if is_late || other.id < wanted.id {
            leave(app, &answering, &wanted.id).await;
        }
        if is_late {
            return Err(other.what.unwrap_or_default());
        }
        tokio::time::sleep(pause).await;
        pause = PAUSE_MAX.min(pause * 2);
    }
}

fn others(app: &App, more: &BTreeSet<String>) -> BTreeSet<String> {
    let nodes = cluster_files::node_names(app).into_iter().chain(more.iter().cloned());
    nodes.filter(|name| *name != app.host).collect()
}

/// Takes or renews the turn here and at the nodes; those that have nothing to say to it are left out from
/// then on. Who came first of those that have it instead.
async fn take_at(app: &Arc<App>, nodes: &mut Vec<String>, wanted: &Holder) -> Option<Holder> {
    if let Some(other) = app.alone.take(wanted) {
        return Some(other);
    }
    let mut others: Vec<Holder> = Vec::new();
    let answers = ask(app, nodes, wanted).await;
    nodes.clear();
    for (node, answer) in answers {
        if let Ok(answer) = answer {
            others.extend(answer);
            nodes.push(node);
        }
    }
    others.into_iter().min_by(|a, b| a.id.cmp(&b.id))
}

async fn leave(app: &Arc<App>, nodes: &[String], id: &str) {
    app.alone.leave(id);
    ask(app, nodes, &Holder { id: id.to_owned(), what: None }).await;
}

async fn ask(app: &Arc<App>, nodes: &[String], holder: &Holder) -> peers::Answers<Option<Holder>> {
    // Whether the user may do what he wants the turn for is decided already.
    peers::call_all(app, nodes, rest::CLUSTER_TURN, holder, &User::superuser(), peers::STATUS_TIME).await
}

fn hold(app: Arc<App>, nodes: Vec<String>, holder: Holder) -> Turn {
    let (turn, mut ended) = oneshot::channel::<()>();
    tokio::spawn(async move {
        while tokio::time::timeout(RENEWAL, &mut ended).await.is_err() {
            take_at(&app, &mut nodes.clone(), &holder).await;
        }
        leave(&app, &nodes, &holder.id).await;
    });
    Turn(turn)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_place_has_one_holder() {
        let place = Place::default();
        let holder = |id: &str| Holder { id: id.to_owned(), what: Some(format!("what {id} does")) };
        assert_eq!(place.take(&holder("1")), None);
        assert_eq!(place.take(&holder("1")), None, "renewed");
        assert_eq!(place.take(&holder("2")), Some(holder("1")));
        place.leave("2");
        assert_eq!(place.take(&holder("2")), Some(holder("1")));
        place.leave("1");
        assert_eq!(place.take(&holder("2")), None);
        // Of one who crashed nothing is left.
        place.now().as_mut().unwrap().1 = Instant::now();
        assert_eq!(place.take(&holder("3")), None);
    }
}
