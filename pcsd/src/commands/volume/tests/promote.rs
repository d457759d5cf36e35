use super::diagnosis::{judged, reading};
use super::samples::{AFTER_SPLIT, BEFORE_SPLIT};
use crate::commands::test_clusters::{NOW, cluster, edited, set_property, set_transient, settled};
use crate::commands::volume::promote::{Answer, judge_cluster, judge_copy, judge_other, other_copies};
use crate::commands::volume::survey::Reading;
use rhapsody_cib::Cib;
use rhapsody_inspect::drbd::state::{Generations, State};
use rhapsody_ops::volume;
use rhapsody_procedures::View;
use rhapsody_procedures::volume::Reply;

/// Both nodes run the mirror, and only those that are `scored` can be promoted.
fn running(scored: &[&str]) -> View {
    settled(&cluster("", ""), |cib| {
        *cib = super::record(8).added_to(cib, 0).unwrap();
        for node in ["n1", "n2"] {
            set_transient(
                cib,
                node,
                "master-data-drbd",
                if scored.contains(&node) { "10000" } else { "-INFINITY" },
            );
        }
    })
}

/// n1 has left the membership. `expected` is `down` after a clean stop or a fencing.
fn without_n1(expected: Option<&str>, properties: &[(&str, &str)]) -> View {
    edited(&running(&[]), |cib| {
        let state = cib.node_state("n1").unwrap();
        set_property(cib, "stonith-enabled", "true");
        properties.iter().for_each(|(name, value)| set_property(cib, name, value));
        let Some(expected) = expected else { return cib.remove(state) };
        cib.children(state).collect::<Vec<_>>().into_iter().for_each(|child| cib.remove(child));
        for (name, value) in
            [("in_ccm", "false"), ("crmd", "offline"), ("join", "down"), ("expected", expected)]
        {
            cib.set_attr(state, name, value);
        }
    })
}

fn state(words: &str) -> State {
    reading("n2", words).state.unwrap().unwrap()
}

#[track_caller]
fn check<T>(result: Reply<T>, refusal: &str) {
    let reason = result.err().unwrap_or_default();
    assert!(
        reason.contains(refusal) && reason.is_empty() == refusal.is_empty(),
        "'{reason}' for '{refusal}'"
    );
}

#[test]
fn a_promotion_needs_quorum_and_a_copy_that_the_cluster_runs_unpromoted() {
    let lone = without_n1(Some("down"), &[]);
    let without_quorum = edited(&lone, |cib| {
        let root = cib.root();
        cib.set_attr(root, "have-quorum", "0");
    });
    let unstarted = edited(&cluster("", ""), |cib| *cib = super::record(8).added_to(cib, 0).unwrap());
    let rows = [
        (&lone, "n2", ""),
        (&lone, "n1", "n1 is not online"),
        (&lone, "n9", "not a node"),
        (&without_quorum, "n2", "no quorum"),
        (&running(&["n1"]), "n2", "promoted on n1 already"),
        (&without_n1(Some("down"), &[("maintenance-mode", "true")]), "n2", "maintenance"),
        (&unstarted, "n2", "does not run data on n2"),
    ];
    for (view, node, refusal) in rows {
        check(judge_cluster(view, &volume::find(&view.cib, "data").unwrap(), node, NOW), refusal);
    }
}

#[test]
fn only_a_whole_copy_without_a_peers_disk_is_promoted() {
    let rows = [
        ("Secondary Consistent Connecting DUnknown", ""),
        ("Secondary Outdated", ""),
        ("Secondary UpToDate Connecting DUnknown", ""),
        ("Secondary Outdated Connected Diskless", ""),
        ("Secondary Inconsistent Connecting DUnknown", "is Inconsistent"),
        ("Secondary Diskless", "is Diskless"),
        ("Secondary Attaching", "is Attaching"),
        ("Secondary Outdated Connected UpToDate", "not alone"),
        ("Secondary Consistent Connected DUnknown", "not alone"),
        ("Primary UpToDate", "Primary on n2 already"),
    ];
    for (words, refusal) in rows {
        check(judge_copy("data", "n2", &reading("n2", words)), refusal);
    }
    let good = reading("n2", "Secondary Outdated");
    check(judge_copy("data", "n2", &Reading { state: Ok(None), ..good.clone() }), "is down");
    check(judge_copy("data", "n2", &Reading { state: Err("hangs".into()), ..good.clone() }), "hangs");
    let mut config = good.config.unwrap().unwrap();
    assert_eq!(other_copies(&config, "n2").unwrap()[0].0, "n1");
    config.hosts[0].names.clear();
    check(other_copies(&config, "n2"), "does not name the node");
}

#[test]
fn the_other_node_must_be_known_to_be_down_or_to_have_no_disk() {
    let (down, online) = (without_n1(Some("down"), &[]), running(&[]));
    let up = |words| Answer::Read { state: Some(Box::new(state(words))), has_device: true };
    let stopped = |has_device| Answer::Read { state: None, has_device };
    let unknown = "not known to be down";
    let rows = [
        (&down, Answer::Silence, ""),
        (&down, stopped(false), ""),
        (&down, stopped(true), "'rhapsody cluster start n1'"),
        (&down, up("Secondary UpToDate"), "'rhapsody cluster start n1'"),
        (&down, Answer::Unreadable("is older".into()), "'rhapsody cluster start n1'"),
        (&without_n1(Some("member"), &[]), Answer::Silence, unknown),
        (&without_n1(Some("member"), &[("stonith-enabled", "false")]), Answer::Silence, unknown),
        (&without_n1(None, &[]), Answer::Silence, unknown),
        (&without_n1(None, &[("startup-fencing", "false")]), Answer::Silence, unknown),
        (&online, up("Secondary Diskless"), ""),
        (&online, stopped(false), ""),
        (&online, up("Primary Diskless"), "is Primary"),
        (&online, up("Secondary Inconsistent"), "has its disk"),
        (&online, stopped(true), "has its disk"),
        (&online, Answer::Unreadable("hangs".into()), "hangs"),
        (&online, Answer::Silence, "does not answer"),
    ];
    for (view, answer, refusal) in rows {
        check(judge_other(view, &state("Secondary Outdated Connecting DUnknown"), "n1", &answer), refusal);
    }
    check(judge_other(&online, &state("Secondary Outdated Connected Diskless"), "n1", &Answer::Silence), "");
    check(judge_other(&down, &state("Secondary Outdated"), "remote", &Answer::Silence), unknown);
}

#[test]
fn the_new_bar_replaces_the_old_one_and_keeps_the_other_copy_down() {
    let view = settled(&running(&[]), |cib| {
        volume::find(cib, "data").unwrap().bar_all_but(cib, "n2");
        set_transient(cib, "n1", "master-data-drbd", "10000");
    });
    let (cib, mirror): (&Cib, _) = (&view.cib, volume::find(&view.cib, "data").unwrap());
    assert!(cib.errors().is_empty(), "{:?}", cib.errors());
    assert_eq!((mirror.bars(cib).count(), mirror.unbarred_node(cib)), (1, Some("n2")));
    assert!(view.instances().all(|instance| !instance.promoted));
    let scored = settled(&view, |cib| set_transient(cib, "n2", "master-data-drbd", "1000"));
    assert!(scored.instances().any(|instance| instance.promoted && instance.node == "n2"));
}

/// The bar of a creation allows only n1.
#[test]
fn a_lone_copy_says_why_it_stays_down_and_who_has_the_newest_data() {
    let rows = [
        ("n2", "Outdated", false, "it is outdated", "n1", true),
        ("n2", "Consistent", false, "cannot know whether n1", "", true),
        ("n2", "Consistent", true, "n1 went on without it", "n1", true),
        ("n2", "UpToDate", true, "n1 went on without it", "n1", true),
        ("n2", "Inconsistent", true, "resync from n1 has not ended", "n1", false),
        ("n1", "Outdated", true, "it is outdated", "n2", true),
        ("n1", "Consistent", true, "cannot know whether n2", "", true),
        ("n1", "UpToDate", true, "is alone", "n1", false),
    ];
    for (node, disk, is_barred, words, newest, may_promote) in rows {
        let mut cib = super::cib();
        let mirror = volume::find(&cib, "data").unwrap();
        if !is_barred {
            mirror.remove_bars(&mut cib);
        }
        let readings =
            [(node.to_owned(), Ok(reading(node, &format!("Secondary {disk} Connecting DUnknown"))))].into();
        let found = crate::commands::volume::diagnosis::diagnose(
            &cib,
            &mirror,
            &["n1", "n2"],
            &readings,
            &Default::default(),
        );
        let text = found.volume.problems.join("\n");
        assert!(
            text.contains(words) && text.contains("rhapsody cluster start") && !text.contains("network"),
            "{text}"
        );
        assert_eq!(text.contains(&format!("'rhapsody volume promote data {node}'")), may_promote, "{text}");
        assert_eq!(found.volume.newest.concat(), newest, "{text}");
    }
}

#[test]
fn without_a_primary_the_generations_say_who_has_the_newest_data() {
    let newest = |role: &str, generations: [&str; 2]| {
        let readings =
            [("n1", "Secondary"), ("n2", role)].into_iter().zip(generations).map(|((node, role), line)| {
                let generations = vec![Generations::parse(line).unwrap()];
                Ok(Reading { generations, ..reading(node, &format!("{role} UpToDate")) })
            });
        judged(readings.collect(), false).volume.describe_newest().unwrap_or_default()
    };
    assert_eq!(newest("Secondary", [BEFORE_SPLIT, AFTER_SPLIT[0]]), "n2 has the newest data");
    assert_eq!(newest("Secondary", [AFTER_SPLIT[0], BEFORE_SPLIT]), "n1 has the newest data");
    assert_eq!(newest("Secondary", [BEFORE_SPLIT; 2]), "It is not known which node has the newest data");
    assert_eq!(newest("Primary", [BEFORE_SPLIT; 2]), "n2 has the newest data");
    assert_eq!(newest("Primary", AFTER_SPLIT), "");
}
