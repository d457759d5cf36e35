//! Tests of the runner: inputs, priorities, limits and aborts.

use super::*;

/// Parses a graph. `1 2<1 3<1,2` is action 1, action 2 after 1, and action 3 after both. After an action's number, `p`
/// makes it a pseudo action, `m` a migration, `f` a fencing and `n` a notification. `!` raises its priority, and `*`
/// makes it abort-proof.
fn graph(text: &str) -> Runner {
    let actions = text.split_whitespace().map(parse_action).collect();
    Runner::new(Transition { actions, ..Transition::default() })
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
    let tasks = [('m', "migrate_to"), ('f', "stonith"), ('n', "notify")];
    Action {
        id: ActionId(id),
        kind: if head.contains('p') { ActionKind::Pseudo } else { ActionKind::Resource },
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
        resource: None,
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
    let ready = runner.ready();
    for action in &ready {
        runner.mark_in_flight(action.id);
    }
    ready.iter().map(|action| action.id.0.to_string()).collect::<Vec<_>>().join(" ")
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
    let mut runner = Runner::new(transition);
    runner.set_node_limits(|_| 1);
    assert_eq!(fire(&mut runner), "4 2");
    runner.confirm(ActionId(4));
    assert_eq!(fire(&mut runner), "1");
}

#[test]
fn an_abort_lets_the_running_finish_and_drops_the_rest() {
    let mut runner = graph("1 2<1");
    fire(&mut runner);
    runner.abort("test");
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
    runner.abort("the promotion changed an attribute");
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
    runner.abort("test");
    assert!(runner.awaits_post_notification(), "3 follows 1 by way of 2");
    runner.fail(ActionId(1));
    assert!(!runner.awaits_post_notification(), "nothing follows 4, and 6 will never be done");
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
        runner.abort("the configuration was changed");
        assert_eq!(fire(&mut runner), "2");
        runner.confirm(ActionId(2));
        assert!(runner.awaits_post_notification());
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
    runner.abort("test");
    assert!(runner.is_over());

    let mut runner = graph(FAILOVER);
    assert_eq!(fire(&mut runner), "1 2");
    runner.abort("test");
    runner.fail(ActionId(1));
    runner.confirm(ActionId(2));
    assert!(!runner.awaits_post_notification() && runner.is_over());
}
