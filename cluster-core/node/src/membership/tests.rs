//! Tests of the membership component alone, and a constructor for the fixture.

use super::*;
use crate::fixture::{Fixture, effects};
use crate::wire::Proposal;

impl Membership {
    pub fn with_view(config: &Config, members: &[NodeId]) -> Membership {
        let id = ViewId { counter: 5, proposer: 1 };
        let quorum = quorum::judge(config, &Memory::default(), &members.iter().copied().collect());
        let members = members.iter().map(|id| (*id, 1)).collect();
        let view = Some(View { id, members, dc: 1, quorum, corosync: 1, ..View::default() });
        Membership {
            view,
            promised: id,
            phase: Phase::Installed { durable: true },
            ..Membership::new(config)
        }
    }
}

fn in_quorate_view(test: impl FnOnce(&mut Membership, &mut Context)) {
    let fixture = Fixture::new("", &[1, 2]);
    let mut membership = Membership::with_view(&fixture.env.config, &[1, 2]);
    let cx = &mut fixture.context(Reads {
        replicated: fixture.cluster().replicated,
        transport: &fixture.transport,
        own_state: fixture.local.own_state(),
        uncounted: fixture.local.uncounted(),
        declared_fenced: false,
    });
    test(&mut membership, cx);
    assert_eq!(membership.check_invariants(cx), Ok(()));
}

#[test]
fn only_a_higher_view_is_promised() {
    in_quorate_view(|membership, cx| {
        for counter in [4, 6] {
            let (view, members) = (ViewId { counter, proposer: 2 }, [(1, 1)].into());
            let proposal =
                Proposal { view, members, config: Stamp::default(), corosync: 1, known: [].into() };
            membership.handle_propose(cx, 2, proposal);
            assert_eq!(membership.early_messages(view).is_some(), counter == 6);
        }
        assert!(matches!(effects(cx)[..], [Effect::ViewLeft, Effect::Flushed(_)]));
    });
}

#[test]
fn quorum_is_lost_without_waiting_for_a_view() {
    in_quorate_view(|membership, cx| {
        membership.handle_connectivity(cx, Connectivity::default());
        assert!(matches!(effects(cx)[..], [Effect::QuorumLost]));
        assert!(membership.view().is_some() && !membership.quorate());
    });
}
