//! Tests of the replica alone, and a constructor for the fixture.

use super::entry::{Change, Entry};
use super::*;
use crate::fixture::{Fixture, effects};

impl Replica {
    pub fn with(configuration: &str, members: &[NodeId]) -> Replica {
        let cib = Cib::parse(&format!("<cib><configuration>{configuration}</configuration></cib>")).unwrap();
        let member = NodeState { incarnation: 1, member: true, expected: true, ..NodeState::default() };
        let status =
            Status { nodes: members.iter().map(|id| (*id, member.clone())).collect(), ..Status::default() };
        Replica { committed: Configuration::new(cib, ViewId::default(), None), status, ..Replica::empty() }
    }

    pub fn status_mut(&mut self) -> &mut Status {
        &mut self.status
    }
}

#[test]
fn prepared_change_is_stored_and_takes_effect_only_on_commit() {
    for commits in [true, false] {
        let (fixture, mut replica) = (Fixture::new("", &[1]), Replica::empty());
        let reads = Reads {
            env: &fixture.env,
            promised: 1,
            quorate: true,
            peer_commits_alone: false,
            peer_incarnation: 0,
        };
        let cx = &mut fixture.context(reads);
        let xml = "<cib epoch='5'><configuration/></cib>";
        let stamp = Configuration::new(Cib::parse(xml).unwrap(), ViewId::default(), None).stamp;
        let prepare =
            Entry::Prepare { stamp: stamp.clone(), change: Change::Whole(xml.into()), origin: None };
        replica.on_entry(cx, Default::default(), 1, &prepare);
        assert!(effects(cx).is_empty());
        assert!(replica.handle_persisted(cx, 1, Ok(())));
        assert!(matches!(effects(cx)[..], [Effect::Stored { ok: true, .. }]));
        assert_ne!(replica.committed().stamp, stamp);
        let decision = if commits { Entry::Commit { stamp } } else { Entry::Withdraw { stamp } };
        replica.on_entry(cx, Default::default(), 1, &decision);
        assert_eq!(replica.committed().stamp.epoch == 5, commits);
        assert_eq!(replica.handle_persisted(cx, 2, Ok(())), !commits, "a rollback is written too");
        assert_eq!(replica.check_invariants(), Ok(()));
        replica.stage(replica.committed().clone());
        assert!(replica.check_invariants().is_err());
    }
}
