//! The rules that need no node. The simulation and pcsd's tests run whole copies.

use super::notes::Note;
use super::run::roots;
use super::*;

#[test]
fn named_paths_become_plain_and_absolute() {
    let plain = |paths: &[&str]| roots(&paths.iter().map(|path| (*path).to_owned()).collect::<Vec<_>>());
    assert_eq!(plain(&["/etc//a/./b/", "/etc/a", "/etc/ab", "/etc/a/"]).unwrap(), ["/etc/a", "/etc/ab"]);
    for bad in ["etc/a", "/", "//.", "/etc/a/../corosync", "", "/a\0"] {
        assert!(plain(&[bad]).is_err(), "{bad}");
    }
    assert!(plain(&[]).is_err());
}

#[test]
fn the_kept_versions_are_bounded_and_the_oldest_go_first() {
    let mut index = Index::default();
    for run in 1..=40 {
        let from = Version { content: Content::File(run.to_string()), bytes: 4 << 20, ..Version::default() };
        let change = Change { path: format!("/{run}"), from, to: Version::default(), previous: None };
        index.begin(&Work { run, changes: vec![change], ..Work::default() });
    }
    let kept: Vec<String> = index.digests().into_iter().cloned().collect();
    assert_eq!(kept, (25..=40).map(|run: u64| run.to_string()).collect::<Vec<_>>());
}

#[test]
fn a_note_names_only_members_and_quotes_its_command() {
    let lacking = ["n3".to_owned(), "gone".to_owned()].into();
    let note = Note { stamp: 2, source: "n1".to_owned(), deletes: true, lacking, ..Note::default() };
    let mut notes = Notes([("/a b".to_owned(), note.clone()), ("/c".to_owned(), note)].into());
    let members = ["n1", "n2", "n3"].map(str::to_owned);
    let commands =
        |notes: &Notes| notes.unfinished(&members).into_iter().map(|it| it.command).collect::<Vec<_>>();
    assert_eq!(commands(&notes), ["rhapsody cluster copy '/a b' /c --from n1 --to n3 --delete"]);

    let ended = |stamp| Notes([("/a b".to_owned(), Note { stamp, ..Note::default() })].into());
    assert!(!notes.merge(&ended(1)) && notes.merge(&ended(3)));
    assert_eq!(commands(&notes), ["rhapsody cluster copy /c --from n1 --to n3 --delete"]);
}
