//! After a transition, no actions remain and no primitive is active twice.

use super::{NOW, after, generate, seeds};
use rhapsody_cib::Cib;
use rhapsody_scheduler::{Cluster, Options, schedule, unpack};
use rhapsody_transition::ActionKind;

/// The actions of the transition for the CIB, without pseudo-actions.
fn actions(cib: &Cib) -> Vec<String> {
    let plan = schedule(cib, &Options { now: NOW, ..Options::default() });
    let real = plan.transition.actions.iter().filter(|a| a.kind != ActionKind::Pseudo);
    real.map(|a| format!("{} on {:?}", a.key, a.node)).collect()
}

/// Primitives that are active on more than one node.
fn active_twice(cluster: &Cluster) -> Vec<String> {
    let twice = cluster.config.units().filter(|&unit| cluster.observed[unit].active.len() > 1);
    twice.map(|unit| cluster.config[unit].id.to_string()).collect()
}

/// A start changes where resources without stickiness are best placed, for us as for crm_simulate: one
/// or two clusters in a hundred need another run, hardly one in a thousand more than three.
const RUNS: usize = 4;

#[test]
fn a_cluster_comes_to_rest() {
    let (mut wrong, mut never_settled) = (Vec::new(), Vec::new());
    let (mut tried, mut needed_second_run) = (0, 0);
    for seed in seeds() {
        tried += 1;
        let mut source = generate::case(seed).cib;
        let before = active_twice(&unpack(&Cib::parse(&source).unwrap(), NOW));
        let mut left = Vec::new();
        for run in 1..=RUNS {
            let (doc, is_stuck) = after(&source);
            let cib = Cib::try_from(doc).unwrap();
            let twice = active_twice(&unpack(&cib, NOW));
            if twice.iter().any(|r| !before.contains(r)) {
                wrong.push(format!("seed {seed}: now active twice: {twice:?}"));
            }
            left = actions(&cib);
            if is_stuck || left.is_empty() {
                left.clear();
                break;
            }
            needed_second_run += u64::from(run == 1);
            source = cib.to_xml();
        }
        if !left.is_empty() {
            never_settled.push(format!("seed {seed}: still to do: {left:?}"));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(never_settled.len() as u64 * 300 <= tried, "{}", never_settled.join("\n"));
    assert!(
        needed_second_run * 50 <= tried,
        "{needed_second_run} of {tried} clusters were not at rest after the first run"
    );
}

#[test]
fn the_same_input_gives_the_same_output() {
    for seed in seeds() {
        let source = generate::case(seed).cib;
        let run = |show_scores| {
            schedule(&Cib::parse(&source).unwrap(), &Options { now: NOW, show_scores, ..Options::default() })
        };
        let (one, two, plain) = (run(true), run(true), run(false));
        assert_eq!((&one.transition, &one.scores), (&two.transition, &two.scores), "seed {seed}");
        assert_eq!(one.transition, plain.transition, "seed {seed}: showing scores changed a decision");
    }
}
