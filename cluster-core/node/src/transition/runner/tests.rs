//! Tests of the runner: inputs, priorities, limits and aborts.

use super::*;

/// Parses a graph. `1 2<1 3<1,2` is action 1, action 2 after 1, and action 3 after both. After an action's number, `p`
/// makes it a pseudo action, `m` a migration, `f` a fencing, `s` a stop and `n` a notification. `!` raises its priority, and `*`
/// makes it abort-proof.
fn graph(text: &str) -> Runner {
    let actions = text.split_whitespace().map(parse_action).collect();
    runner_of(Transition { actions, ..Transition::default() })
}

fn runner_of(transition: Transition) -> Runner {
    let mut runner = Runner::new(transition, &Forfeited::Only(BTreeSet::new()));
    limit(&mut runner, None);
    runner
}

fn limit(runner: &mut Runner, limit: Option<u32>) {
    runner.set_nodes(|name| (name[1..].parse().ok(), limit));
}

fn parse_action(word: &str) -> Action {
    let (head, inputs) = word.split_once('<').unwrap_or((word, ""));
    let id: u32 = head.trim_matches(|c: char| !c.is_ascii_digit()).parse().unwrap();
    let priority = if head.contains('*') {
        ABORT_PROOF_PRIORITY
    } else if head.contains('!') {
        10
    } else {
        0
    };
    let tasks = [('m', "migrate_to"), ('f', "stonith"), ('n', "notify"), ('s', "stop")];
    Action {
        id: ActionId(id),
        kind: match head {
            _ if head.contains('p') => ActionKind::Pseudo,
            _ if head.contains('f') => ActionKind::Cluster,
            _ => ActionKind::Resource,
        },
        task: tasks
            .iter()
            .find(|(letter, _)| head.contains(*letter))
            .map_or("start", |(_, task)| task)
            .into(),
        key: format!("r{id}_start_0"),
        internal_key: None,
        node: Some("n1".into()),
        node_id: None,
        router_node: None,
        resource: crate::testing::action(id, "start", "a", "").resource,
        params: BTreeMap::new(),
        reason: None,
        failed_resource: None,
        downed: Vec::new(),
        priority,
        inputs: inputs.split(',').filter_map(|input| input.parse().ok().map(ActionId)).collect(),
    }
}

/// Initiates all ready actions, and returns their numbers in that order.
fn fire(runner: &mut Runner) -> String {
    let mut fired = Vec::new();
    while let Some(id) = runner.next_ready(&occupancy(runner)) {
        runner.mark_in_flight(id);
        fired.push(id.0.to_string());
    }
    fired.join(" ")
}

fn occupancy(runner: &Runner) -> Occupancy {
    let mut occupancy = Occupancy::default();
    for step in runner.in_flight.iter().map(|i| &runner.steps[*i]) {
        let node = runner.lanes[step.lane].node.unwrap();
        for taken in [occupancy.nodes.entry(node).or_default(), &mut occupancy.cluster] {
            taken.operations += 1;
            taken.releases += u32::from(step.slot == Slot::Release);
            taken.migrations += u32::from(step.slot == Slot::Migration);
        }
    }
    occupancy
}

#[test]
fn inputs_are_awaited_and_pseudo_actions_pass() {
    let mut runner = graph("1 2p<1 3<2 4");
    assert_eq!(fire(&mut runner), "1 4");
    assert_eq!(fire(&mut runner), "");
    runner.confirm(ActionId(1));
    assert_eq!(fire(&mut runner), "3");
    runner.confirm(ActionId(3));
    assert!(!runner.is_over());
    runner.confirm(ActionId(4));
    assert!(runner.is_over());
    assert_eq!(runner.left_over(), 0);
}

#[test]
fn actions_fire_by_priority_within_the_limits() {
    let mut runner = graph("1 2! 3!");
    runner.transition.batch_limit = 2;
    assert_eq!(fire(&mut runner), "2 3");
    assert_eq!(fire(&mut runner), "");
    runner.confirm(ActionId(3));
    assert_eq!(fire(&mut runner), "1");

    let mut runner = graph("1m 2m 3");
    runner.transition.migration_limit = Some(1);
    assert_eq!(fire(&mut runner), "1 3");

    // Each node runs one operation at a time, and action 2 is on another node.
    let mut transition = graph("1 2 3 4!").transition;
    transition.actions[1].node = Some("n2".into());
    let mut runner = runner_of(transition);
    limit(&mut runner, Some(1));
    assert_eq!(fire(&mut runner), "4 2");
    runner.confirm(ActionId(4));
    assert_eq!(fire(&mut runner), "1");
}

#[test]
fn stops_have_a_limit_of_their_own_and_fencing_has_none() {
    for is_batch_limit in [false, true] {
        let mut runner = graph("1 2 3p<1 4n<3 5s<4 6s<3 7f<3 8n<3");
        runner.transition.batch_limit = is_batch_limit.into();
        limit(&mut runner, (!is_batch_limit).then_some(1));
        assert_eq!(fire(&mut runner), "1");
        runner.mark_in_flight(ActionId(2));
        runner.confirm(ActionId(1));
        assert_eq!(fire(&mut runner), "7 4");
        runner.confirm(ActionId(4));
        assert_eq!(fire(&mut runner), "5");
    }
}

#[test]
fn what_a_lost_quorum_requires_has_no_limit() {
    let mut runner = Runner::new(graph("1 2n 3s<2 4s 5s").transition, &Forfeited::All);
    limit(&mut runner, Some(1));
    assert_eq!(fire(&mut runner), "2 4 5");
}

#[test]
fn a_crash_loop_goes_last_and_by_its_turn_but_its_stop_does_not() {
    let mut runner = graph("1! 2 3 4s 5s");
    runner.assign_turns(|action| {
        [(1, 20), (2, 10), (4, 30)].iter().find(|it| it.0 == action.id.0).map(|it| it.1)
    });
    assert_eq!(fire(&mut runner), "4 5 3 2 1");
}

#[test]
fn an_abort_lets_the_running_finish_and_drops_the_rest() {
    let mut runner = graph("1 2<1");
    fire(&mut runner);
    runner.abort();
    assert!(!runner.is_over());
    runner.confirm(ActionId(1));
    assert_eq!(fire(&mut runner), "");
    assert!(runner.is_over());
    assert_eq!(runner.left_over(), 1);
}

#[test]
fn abort_still_runs_post_notifications() {
    let mut runner = graph("1 2*<1 3*<2 4<1");
    fire(&mut runner);
    runner.abort();
    runner.confirm(ActionId(1));
    assert_eq!(fire(&mut runner), "2");
    runner.confirm(ActionId(2));
    assert_eq!(fire(&mut runner), "3");
    runner.confirm(ActionId(3));
    assert!(runner.is_over());
    assert_eq!(runner.left_over(), 1);
}

#[test]
fn post_notification_is_owed_while_reachable() {
    let mut runner = graph("1 2p*<1 3*<2 4 5*<6 6");
    runner.mark_in_flight(ActionId(1));
    runner.mark_in_flight(ActionId(4));
    runner.abort();
    assert!(!runner.owed_resources().is_empty(), "3 follows 1 by way of 2");
    runner.fail(ActionId(1));
    assert!(runner.owed_resources().is_empty(), "nothing follows 4, and 6 will never be done");
}

#[test]
fn failure_blocks_dependent_actions() {
    let mut runner = graph("1 2<1");
    fire(&mut runner);
    runner.fail(ActionId(1));
    assert!(runner.is_over());
}

/// The fencing implies the demotion 4. The promotion 7 has its own notifications.
const FAILOVER: &str = "1f 2n 3p<2 4p<1,3 5n*<4 6n<5 7<6 8n*<7";

#[test]
fn an_abort_keeps_the_notifications_about_a_fenced_node() {
    for is_fenced in [false, true] {
        let mut runner = graph(FAILOVER);
        runner.mark_in_flight(ActionId(1));
        if is_fenced {
            runner.confirm(ActionId(1));
        }
        runner.abort();
        assert_eq!(fire(&mut runner), "2");
        runner.confirm(ActionId(2));
        assert!(!runner.owed_resources().is_empty());
        if !is_fenced {
            assert_eq!(fire(&mut runner), "");
            runner.confirm(ActionId(1));
        }
        assert_eq!(fire(&mut runner), "5");
        runner.confirm(ActionId(5));
        assert!(runner.is_over());
    }
}

#[test]
fn no_demotion_is_announced_without_its_fencing() {
    let mut runner = graph(FAILOVER);
    runner.abort();
    assert!(runner.is_over());

    let mut runner = graph(FAILOVER);
    assert_eq!(fire(&mut runner), "1 2");
    runner.abort();
    runner.fail(ActionId(1));
    runner.confirm(ActionId(2));
    assert!(runner.owed_resources().is_empty() && runner.is_over());
}
