use super::*;
use crate::tests::clusters::*;
use crate::tests::{FORCED, UNFORCED, drained};

fn claims(kind: Claim, node: &str) -> Claims {
    Claims::new(kind, &[node.to_owned()])
}

fn judge(kind: Claim, node: &str, view: &View) -> Vec<(Severity, String)> {
    let objections = admit(&claims(kind, node), &open(Some(view), None, false), Some((view, &site())));
    objections.into_iter().map(|objection| (objection.severity, objection.reason)).collect()
}

/// A row is a new command, and a column an unfinished procedure on another node. A dot admits, `w` warns, `f` is refused
/// until it is forced, and `X` is refused.
const PAIRS: &str = "
          Conf ConfCopy Addition Removal Key Sbd Restore Drain Reboot Rehearsal Switch
Conf      f    f        f        f       f   f   f       .     .      .         f
ConfCopy  .    .        f        f       f   f   f       .     .      .         f
Addition  f    f        f        f       f   f   f       .     .      .         f
Removal   f    f        f        f       f   f   f       .     f      f         f
Key       f    f        f        f       .   f   f       .     .      .         f
Sbd       f    f        f        f       f   .   f       .     .      .         f
Restore   w    w        w        w       w   w   .       .     .      .         w
Drain     w    w        w        f       w   w   w       X     X      X         f
Reboot    f    f        f        f       f   f   f       X     X      X         f
Rehearsal .    .        .        f       .   .   .       X     X      X         f
Switch    f    f        f        f       f   f   f       .     f      f         .
Stop      w    w        w        w       w   w   w       .     .      .         .
FenceTest f    f        f        f       f   f   f       .     f      f         f";

#[test]
fn every_command_with_a_claim_is_judged_beside_every_procedure() {
    let mut rows = PAIRS.trim().lines().map(|line| line.split_whitespace().collect::<Vec<_>>());
    let (columns, rows) = (rows.next().unwrap(), rows.collect::<Vec<_>>());
    let names = rhapsody_requests::COMMANDS.iter().map(|row| row.signature.name);
    let names = names.chain(rhapsody_ops::conf::signatures().map(|signature| signature.name));
    let declared: Vec<_> =
        names.filter_map(|name| Some((name, rhapsody_requests::declaration(name)?.claim?))).collect();
    for row in &rows {
        assert!(
            declared.iter().any(|(_, kind)| format!("{kind:?}") == row[0]),
            "no command claims {}",
            row[0]
        );
    }
    for (name, new) in &declared {
        let row = rows.iter().find(|row| row[0] == format!("{new:?}")).expect(name);
        for (other, kind) in &declared {
            // A stop and a fencing test leave no record.
            let Some(column) = columns.iter().position(|title| *title == format!("{kind:?}")) else {
                continue;
            };
            let mark =
                match admit(&claims(*new, "n1"), &[claims(*kind, "n2")], None).first().map(|o| o.severity) {
                    None => ".",
                    Some(Severity::Warning) => "w",
                    Some(Severity::Forceable) => "f",
                    Some(Severity::Absolute) => "X",
                };
            assert_eq!(mark, row[column + 1], "{name} beside {other}");
        }
    }
}

#[test]
fn the_commands_of_an_emergency_claim_nothing() {
    use rhapsody_requests::declared::*;
    for command in [STONITH_FENCE, STONITH_CONFIRM, CLUSTER_START, CLUSTER_KILL, CLUSTER_DESTROY, NODE_RETURN]
    {
        assert_eq!(command.claim, None, "{}", command.name());
    }
}

#[test]
fn a_lost_service_is_a_warning_except_in_a_test() {
    let pinned = cluster(WEB, &(location("web", "n2", "-INFINITY") + &location("web", "n3", "-INFINITY")));
    for (kind, severity) in [
        (Claim::Stop, Severity::Warning),
        (Claim::Removal, Severity::Warning),
        (Claim::FenceTest, Severity::Forceable),
    ] {
        let objections = judge(kind, "n1", &pinned);
        assert!(objections[0].0 == severity && objections[0].1.contains("stay down: web"), "{objections:?}");
        assert_eq!(judge(kind, "n2", &pinned), []);
    }
}

#[test]
fn a_drained_node_counts_as_stopped_until_it_returns() {
    let view = drained(&cluster(WEB, ""), "n1", UNFORCED);
    for kind in [Claim::Stop, Claim::Removal, Claim::FenceTest] {
        let objections = judge(kind, "n3", &view);
        assert_eq!(objections[0].0, Severity::Forceable);
        assert!(
            objections[0].1.contains("quorum is lost") && objections[0].1.ends_with("n1 is being drained")
        );
        assert_eq!(judge(kind, "n1", &view), []);
        assert_eq!(judge(kind, "n3", &with_attribute(&view, "n1", "standby", "")), []);
    }
}

#[test]
fn a_node_is_out_from_its_drain_until_its_return() {
    let view = drained(&cluster(WEB, ""), "n1", FORCED);
    assert_eq!(judge(Claim::Drain, "n2", &view), [(Severity::Absolute, "n1 is being drained".to_owned())]);
    assert_eq!(judge(Claim::Drain, "n1", &view), []);
    // Any tool may end the standby.
    let returning = with_attribute(&view, "n1", "standby", "off");
    assert_eq!(judge(Claim::Drain, "n2", &returning), [(Severity::Absolute, "n1 is returning".to_owned())]);
}

#[test]
fn a_stop_must_leave_quorum_by_the_file_that_an_addition_is_writing() {
    let node = |id| format!("node {{\nname: n{id}\nnodeid: {id}\nring0_addr: n{id}\n}}\n");
    let nodes = (1..=4).map(node).collect::<String>();
    let after =
        Conf::parse(&format!("nodelist {{\n{nodes}}}\nquorum {{\nprovider: corosync_votequorum\n}}\n"))
            .unwrap();
    let addition = Claims { confs: vec![after], ..Claims::new(Claim::Addition, &[]) };
    let objections = admit(&claims(Claim::Stop, "n3"), &[addition], Some((&cluster(WEB, ""), &site())));
    assert!(
        objections.iter().any(|objection| objection.is_loss && objection.refuses(UNFORCED)),
        "{objections:?}"
    );
}

#[test]
fn a_removal_that_has_warned_of_a_loss_can_be_continued() {
    let pinned = cluster(WEB, &(location("web", "n2", "-INFINITY") + &location("web", "n3", "-INFINITY")));
    let severity = |view: &View| {
        let own = Claims { phase: Phase::Own, ..claims(Claim::Removal, "n1") };
        admit(&claims(Claim::Removal, "n1"), &[own], Some((view, &site())))[0].severity
    };
    assert_eq!(
        (severity(&pinned), severity(&offline(&pinned, "n2"))),
        (Severity::Warning, Severity::Forceable)
    );
}
