//! Feeds the budget sequences of results, as a cluster would that obeys its decisions.

use super::*;
use crate::check::state::{Limits, State};

const INTERVAL_MS: u64 = 10_000;
const START_TIMEOUT_MS: u64 = MINUTE_MS;
const BEGIN_MS: u64 = 1_000 * MINUTE_MS;
const RESTART: Decision = Decision::Restart { is_late: false };
const LATE_RESTART: Decision = Decision::Restart { is_late: true };
const MOVE: Decision = Decision::Move { is_return: false };

struct Cluster {
    nodes: Vec<String>,
    budget: Budget,
    run: Run,
    state: State,
    results: Results,
    now_ms: u64,
    /// The remedies after which the service has started, with their times and the nodes that it started on.
    remedies: Vec<(u64, Decision, String)>,
}

impl Cluster {
    fn new(nodes: usize) -> Cluster {
        let mut cluster = Cluster {
            nodes: (1..=nodes).map(|number| format!("n{number}")).collect(),
            budget: Budget::default(),
            run: Run { node: String::new(), start: String::new() },
            state: State::default(),
            results: Results::default(),
            now_ms: BEGIN_MS,
            remedies: Vec::new(),
        };
        cluster.start_on("n1".to_owned());
        cluster
    }

    /// Only the budget survives this, and only as text.
    fn start_on(&mut self, node: String) {
        self.budget = serde_json::from_str(&serde_json::to_string(&self.budget).unwrap()).unwrap();
        self.now_ms += 1;
        self.run = Run { node, start: self.now_ms.to_string() };
        self.state = State::down("no answer", 3);
        let starting_until_ms = self.now_ms + START_TIMEOUT_MS;
        self.results = Results { started_at_ms: self.now_ms, starting_until_ms, ..Results::default() };
    }

    /// `loses_remedy`: the cluster does not carry out what this monitor orders.
    fn monitor(&mut self, passes: bool, loses_remedy: bool) {
        self.now_ms += INTERVAL_MS;
        let result = if passes { Ok(()) } else { Err("no answer".to_owned()) };
        self.state = self.state.after(&result, Limits { fall: 3, rise: 1 });
        self.results = self.results.after(passes, self.state.is_down, self.now_ms);
        self.budget.settle(&self.run);
        if self.results.earn_refill() {
            self.budget = Budget::default();
        }
        if !self.state.is_down {
            return;
        }
        let is_untried = |node: &&String| **node != self.run.node && !self.budget.tried.contains(*node);
        let untried = self.nodes.iter().find(is_untried).cloned();
        let options = Options { restart: Fate::Stays, can_move: untried.is_some(), can_return: false };
        let decision = self.budget.decide(&self.results, options, self.now_ms);
        let (remedy, node) = match (decision, untried) {
            (RESTART, _) => (Remedy::Restart, self.run.node.clone()),
            (LATE_RESTART, _) => (Remedy::LateRestart, self.run.node.clone()),
            (MOVE, Some(to)) => (Remedy::Move { to: to.clone(), avoided: Vec::new() }, to),
            (Decision::Wait | Decision::Report, _) => return,
            other => panic!("{other:?}"),
        };
        self.budget.ordered =
            Some(Order { remedy, run: self.run.clone(), at_ms: self.now_ms, is_repeated: false });
        if !loses_remedy {
            self.remedies.push((self.now_ms, decision, node.clone()));
            self.start_on(node);
        }
    }

    fn last(&mut self, minutes: u64, passes: bool) {
        (0..minutes * MINUTE_MS / INTERVAL_MS).for_each(|_| self.monitor(passes, false));
    }

    fn decisions(&self) -> Vec<Decision> {
        self.remedies.iter().map(|(_, decision, _)| *decision).collect()
    }
}

#[test]
fn any_results_cost_one_restart_and_one_move_for_each_other_node_in_ten_minutes() {
    let mut kinds = Vec::new();
    for seed in 0..200 {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut cluster = Cluster::new(random.usize(1..5));
        let mut passes_ms = vec![];
        for _ in 0..20 {
            let percent = [0, 0, 10, 50, 90, 100][random.usize(..6)];
            for _ in 0..[1, 4, 20, 150][random.usize(..4)] {
                let passes = random.u8(..100) < percent;
                cluster.monitor(passes, random.u8(..10) == 0);
                passes_ms.extend(passes.then_some(cluster.now_ms));
            }
            // A reboot, or a failover.
            if random.u8(..4) == 0 {
                cluster.start_on(cluster.nodes[random.usize(..cluster.nodes.len())].clone());
            }
        }
        for (index, (time_ms, decision, _)) in cluster.remedies.iter().enumerate() {
            let window =
                cluster.remedies[index..].iter().take_while(|(later_ms, ..)| later_ms - time_ms < REFILL_MS);
            let (moves, restarts): (Vec<_>, Vec<_>) = window.partition(|(_, decision, _)| *decision == MOVE);
            let targets: BTreeSet<&String> = moves.iter().map(|(.., node)| node).collect();
            assert!(restarts.len() <= 1, "seed {seed}: {restarts:?}");
            assert!(
                moves.len() < cluster.nodes.len() && targets.len() == moves.len(),
                "seed {seed}: {moves:?}"
            );
            let has_passed =
                passes_ms.iter().any(|pass_ms| (time_ms - PAUSE_MIN_MS + 1..*time_ms).contains(pass_ms));
            assert!(!(*decision == LATE_RESTART && has_passed), "seed {seed}");
            kinds.push(*decision);
        }
    }
    assert!([RESTART, LATE_RESTART, MOVE].iter().all(|kind| kinds.contains(kind)));
}

#[test]
fn the_pause_of_a_spent_budget_doubles_up_to_an_hour() {
    let mut cluster = Cluster::new(3);
    cluster.last(1, true);
    cluster.last(200, false);
    assert_eq!(cluster.decisions()[..4], [RESTART, MOVE, MOVE, LATE_RESTART]);
    let pauses: Vec<u64> =
        cluster.remedies[2..].windows(2).map(|pair| (pair[1].0 - pair[0].0) / MINUTE_MS).collect();
    assert_eq!(pauses, [10, 20, 40, 60, 60]);
    assert!(cluster.remedies[2..].iter().all(|(.., node)| node == "n3"));
}

#[test]
fn only_ten_minutes_of_passes_refill_it() {
    let mut cluster = Cluster::new(1);
    for minutes in [1, 9, 9, 11] {
        cluster.last(minutes, true);
        cluster.last(1, false);
        assert_eq!(cluster.remedies.len(), if minutes == 11 { 2 } else { 1 });
    }
}

#[test]
fn a_remedy_counts_once_the_service_has_started_again() {
    let mut cluster = Cluster::new(2);
    cluster.last(1, true);
    (0..5).for_each(|_| cluster.monitor(false, true));
    cluster.monitor(false, false);
    assert_eq!(cluster.decisions(), [RESTART]);
}

#[test]
fn a_service_that_has_never_passed_is_moved_and_not_restarted() {
    let mut cluster = Cluster::new(2);
    cluster.last(5, false);
    assert_eq!(cluster.decisions(), [MOVE]);
}

#[test]
fn a_restart_never_stops_the_service_and_a_late_one_never_moves_it() {
    let results = Results { passed_at_ms: 1, ..Results::default() };
    let decide = |restarted, restart| {
        let options = Options { restart, can_move: false, can_return: false };
        Budget { restarted, ..Budget::default() }.decide(&results, options, BEGIN_MS)
    };
    assert_eq!([decide(false, Fate::Moves), decide(true, Fate::Stays)], [RESTART, LATE_RESTART]);
    assert_eq!([decide(false, Fate::Stops), decide(true, Fate::Moves)], [Decision::Report; 2]);
}

#[test]
fn dependents_wait_twice_the_needed_time_after_a_remedy() {
    let order =
        Order { remedy: Remedy::Restart, run: Cluster::new(1).run, at_ms: BEGIN_MS, is_repeated: false };
    let hold_ms = |needed_ms, ordered| Budget { needed_ms, ordered, ..Budget::default() }.hold_ms(BEGIN_MS);
    assert_eq!([3_000, 8_000].map(|ms| hold_ms(ms, Some(order.clone()))), [Some(10_000), Some(16_000)]);
    assert_eq!(hold_ms(8_000, None), None);
}

#[test]
fn a_lost_restart_is_repeated_once() {
    let follow_up = |remedy, is_repeated, started_at_ms, now_ms| {
        let order = Order { remedy, run: Cluster::new(1).run, at_ms: 50, is_repeated };
        let results = Results { started_at_ms, passed_at_ms: started_at_ms, ..Results::default() };
        Budget { ordered: Some(order), ..Budget::default() }.follow_up(&results, now_ms)
    };
    assert_eq!(follow_up(Remedy::Restart, false, 40, 70), None, "the check has not stopped yet");
    assert_eq!(follow_up(Remedy::Restart, false, 60, 70), Some(FollowUp::Repeat));
    assert_eq!(follow_up(Remedy::Restart, false, 10, 20), Some(FollowUp::Repeat), "the clock was set back");
    assert_eq!(follow_up(Remedy::Restart, true, 60, 70), Some(FollowUp::Wait));
    assert_eq!(follow_up(Remedy::Restart, true, 40, 50 + REPEAT_WAIT_MS), Some(FollowUp::GiveUp));
    assert_eq!(follow_up(Remedy::LateRestart, false, 60, 70), Some(FollowUp::GiveUp), "it has passed since");
}
