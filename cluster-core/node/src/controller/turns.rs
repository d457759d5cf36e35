//! Lets the clients of all members make their changes one after another.
//!
//! A change is accepted only for the version that it was made from, so of several at once all but one must be made again.
//! Without an order, a slow client would lose each time. A turn grants no right, and no change needs one, so nothing
//! but speed depends on this state. It is not passed on to the next DC.

use super::{Context, Controller};
use crate::NodeId;
use crate::replica::entry::Origin;
use rhapsody_protocol::{CoreError, Precedence, Response};

/// How long a client that hangs, or was killed, keeps the others waiting.
const TURN_MS: u64 = 10_000;
/// How long it does so before it has asked again. A client that was suspended in the queue never does, and several
/// such clients must not cost a whole turn each.
const SILENT_TURN_MS: u64 = 500;

#[derive(Default)]
pub(super) struct Turns {
    /// There are several if a holder is silent, a higher precedence has come to a lower one, or an agent to another.
    held: Vec<Claim>,
    /// In the order in which they get their turns.
    waiting: Vec<Claim>,
}

struct Claim {
    origin: Origin,
    holder: u64,
    precedence: Precedence,
    /// When the turn, or the wait for it, ends.
    until: u64,
    /// Until when the turn keeps others from getting one.
    excludes_until: u64,
}

impl Claim {
    fn is_of(&self, node: NodeId, holder: u64) -> bool {
        (self.origin.node, self.holder) == (node, holder)
    }
}

impl Turns {
    /// The end of a turn needs a timer only if somebody waits for it.
    pub fn deadline(&self, now: u64) -> Option<u64> {
        let ends = self.held.iter().map(|claim| claim.excludes_until);
        let ends = ends.filter(|at| *at > now && !self.waiting.is_empty());
        self.waiting.iter().map(|claim| claim.until).chain(ends).min()
    }
}

impl Controller {
    pub(super) fn queue_for_turn(
        &mut self,
        cx: &mut Context,
        origin: Origin,
        holder: u64,
        precedence: Precedence,
        timeout_ms: u64,
    ) {
        let Turns { held, waiting } = &mut self.turns;
        let now = cx.now.mono_ms;
        if let Some(claim) =
            held.iter_mut().find(|claim| claim.is_of(origin.node, holder) && now < claim.until)
        {
            claim.excludes_until = claim.until;
            return cx.respond(origin, Response::Done);
        }
        // A request that is sent again in a new view keeps its place.
        if let Some(claim) = waiting.iter_mut().find(|claim| claim.is_of(origin.node, holder)) {
            claim.origin = origin;
            return;
        }
        let place = waiting.partition_point(|claim| claim.precedence >= precedence);
        let until = now.saturating_add(timeout_ms);
        waiting.insert(place, Claim { origin, holder, precedence, until, excludes_until: 0 });
        self.tick_turns(cx);
    }

    /// The client's own node has answered this request.
    pub(super) fn end_turn(&mut self, cx: &mut Context, node: NodeId, holder: u64) {
        self.turns.held.retain(|claim| !claim.is_of(node, holder));
        for claim in self.turns.waiting.extract_if(.., |claim| claim.is_of(node, holder)) {
            cx.respond(claim.origin, Response::Error(CoreError::Timeout));
        }
        self.tick_turns(cx);
    }

    pub(crate) fn tick_turns(&mut self, cx: &mut Context) {
        let Turns { held, waiting } = &mut self.turns;
        let now = cx.now.mono_ms;
        held.retain(|claim| now < claim.until && cx.is_member(claim.origin.node));
        // A change in progress would outdate what the next client reads.
        let is_settled = self.changes.is_idle() && cx.log.is_applied();
        while let Some(next) = waiting.first() {
            let is_passed = |claim: &Claim| claim.precedence < next.precedence || now >= claim.excludes_until;
            let is_free = is_settled && held.iter().all(is_passed);
            if !is_free && next.precedence != Precedence::Agent {
                break;
            }
            let claim = waiting.remove(0);
            if cx.is_member(claim.origin.node) {
                cx.respond(claim.origin, Response::Done);
                held.push(Claim { until: now + TURN_MS, excludes_until: now + SILENT_TURN_MS, ..claim });
            }
        }
        for claim in waiting.extract_if(.., |claim| now >= claim.until) {
            cx.respond(claim.origin, Response::Error(CoreError::Timeout));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Input;
    use crate::testing::SingleNode;
    use Precedence::{Agent, Fencing, Ordinary};
    use rhapsody_protocol::Request;

    fn start() -> SingleNode {
        let mut single = SingleNode::new("");
        single.advance(1000);
        single
    }

    /// Returns whether the holder gets its turn at once.
    fn ask(single: &mut SingleNode, holder: u64, precedence: Precedence) -> bool {
        let request = Request::Turn { holder, precedence, timeout_ms: 60_000 };
        single.handle(Input::Request { id: holder, request });
        std::mem::take(&mut single.replies) == [Response::Done]
    }

    /// Returns how many others get their turns.
    fn end(single: &mut SingleNode, holder: u64) -> usize {
        single.handle(Input::Request { id: 99, request: Request::EndTurn { holder } });
        single.replies.drain(..).filter(|reply| *reply == Response::Done).count() - 1
    }

    #[test]
    fn turns_come_in_the_order_of_the_requests() {
        let single = &mut start();
        assert_eq!([1, 2, 3].map(|holder| ask(single, holder, Ordinary)), [true, false, false]);
        assert_eq!(end(single, 1), 1);
        assert!(ask(single, 2, Ordinary));
        assert!(!ask(single, 1, Ordinary));
        assert_eq!(end(single, 2), 1);
        assert!(ask(single, 3, Ordinary));
    }

    #[test]
    fn agents_and_fencing_go_first() {
        let single = &mut start();
        assert!(ask(single, 1, Ordinary) && !ask(single, 2, Ordinary));
        assert!(ask(single, 3, Fencing) && !ask(single, 4, Fencing));
        assert!(ask(single, 5, Agent) && ask(single, 6, Agent));
        assert_eq!([1, 3, 5, 6].map(|holder| end(single, holder)), [0, 0, 0, 1]);
        assert!(ask(single, 4, Fencing));
        assert_eq!(end(single, 4), 1);
    }

    #[test]
    fn a_client_that_hangs_or_has_left_loses_its_turn() {
        let single = &mut start();
        assert_eq!([1, 2, 3].map(|holder| ask(single, holder, Ordinary)), [true, false, false]);
        assert!(ask(single, 1, Ordinary));
        single.handle(Input::Abandoned { id: 2 });
        single.advance(TURN_MS - 1);
        assert!(single.replies.is_empty());
        single.advance(2);
        assert_eq!(std::mem::take(&mut single.replies), [Response::Done]);
        assert!(ask(single, 3, Ordinary));
    }

    #[test]
    fn suspended_clients_hold_up_the_others_only_briefly_and_a_slow_one_keeps_its_turn() {
        let single = &mut start();
        assert_eq!([1, 2, 3].map(|holder| ask(single, holder, Ordinary)), [true, false, false]);
        single.advance(2 * SILENT_TURN_MS + 1);
        assert_eq!(std::mem::take(&mut single.replies), [Response::Done, Response::Done]);
        assert!(ask(single, 1, Ordinary) && !ask(single, 4, Ordinary));
        single.advance(2 * SILENT_TURN_MS);
        assert!(single.replies.is_empty());
        assert_eq!(end(single, 1), 1);
    }
}
