//! Tests of the replica alone, and a constructor for the fixture.

use super::entry::{Change, Entry};
use super::*;
use crate::fixture::{Fixture, effects};

impl Replica {
    /// A replica with these members. `configuration` is the content of the CIB's `<configuration>`.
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

fn context(fixture: &Fixture) -> Context<'_> {
    fixture.context(Reads {
        env: &fixture.env,
        promised: 1,
        quorate: true,
        peer_commits_alone: false,
        peer_incarnation: 0,
    })
}

fn apply(replica: &mut Replica, cx: &mut Context, entry: Entry) {
    let dc = 1;
    replica.on_entry(cx, Default::default(), dc, &entry);
}

/// A replica whose first write has stored a prepared change, and the stamp of that change.
fn with_stored_change(cx: &mut Context) -> (Replica, Stamp) {
    let mut replica = Replica::empty();
    let xml = "<cib epoch='5'><configuration/></cib>";
    let stamp = Configuration::new(Cib::parse(xml).unwrap(), ViewId::default(), None).stamp;
    apply(
        &mut replica,
        cx,
        Entry::Prepare { stamp: stamp.clone(), change: Change::Whole(xml.into()), origin: None },
    );
    assert!(effects(cx).is_empty(), "nothing is reported before the write has ended");
    assert!(replica.handle_persisted(cx, 1, Ok(())));
    assert!(matches!(effects(cx)[..], [Effect::Stored { ok: true, .. }]));
    (replica, stamp)
}

#[test]
fn prepared_change_is_stored_and_takes_effect_only_on_commit() {
    let fixture = Fixture::new("", &[1]);
    let cx = &mut context(&fixture);
    let (mut replica, stamp) = with_stored_change(cx);
    assert_ne!(replica.committed().stamp, stamp);
    apply(&mut replica, cx, Entry::Commit { stamp });
    assert_eq!(replica.committed().stamp.epoch, 5);
    assert!(!replica.handle_persisted(cx, 2, Ok(())), "a commit needs no second write");
    assert_eq!(replica.check_invariants(), Ok(()));
}

#[test]
fn withdrawn_change_is_overwritten_on_disk() {
    let fixture = Fixture::new("", &[1]);
    let cx = &mut context(&fixture);
    let (mut replica, stamp) = with_stored_change(cx);
    apply(&mut replica, cx, Entry::Withdraw { stamp });
    assert_ne!(replica.committed().stamp.epoch, 5);
    assert!(replica.handle_persisted(cx, 2, Ok(())), "a rollback is written too");
    assert_eq!(replica.check_invariants(), Ok(()));
}

#[test]
fn staged_configuration_must_be_newer_than_the_committed_one() {
    let mut replica = Replica::empty();
    assert_eq!(replica.check_invariants(), Ok(()));
    replica.stage(replica.committed().clone());
    assert!(replica.check_invariants().is_err());
}
