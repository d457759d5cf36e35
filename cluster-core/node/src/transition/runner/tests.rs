//! Tests of the runner: inputs, priorities, limits and aborts.

use super::*;

/// Parses a graph. `1 2<1 3<1,2` is action 1, action 2 after 1, and action 3 after both. After an action's number, `p`
/// makes it a pseudo action, `m` a migration, and `!` raises its priority.
fn graph(text: &str) -> Runner {
    let actions = text
        .split_whitespace()
        .map(|word| {
            let (head, inputs) = word.split_once('<').unwrap_or((word, ""));
            let id: u32 = head.trim_matches(|c: char| !c.is_ascii_digit()).parse().unwrap();
            Action {
                id: ActionId(id),
                kind: if head.contains('p') { ActionKind::Pseudo } else { ActionKind::Resource },
                task: if head.contains('m') { "migrate_to".into() } else { "start".into() },
                key: format!("r{id}_start_0"),
                internal_key: None,
                node: Some("n1".into()),
                node_id: None,
                router_node: None,
                resource: None,
                params: BTreeMap::new(),
                reason: None,
                downed: Vec::new(),
                priority: if head.contains('!') { 10 } else { 0 },
                inputs: inputs.split(',').filter_map(|i| i.parse().ok().map(ActionId)).collect(),
            }
        })
        .collect();
    Runner::new(Transition { actions, ..Transition::default() })
}

fn fire(runner: &mut Runner) -> String {
    let ready = runner.ready();
    for a in &ready {
        runner.mark_in_flight(a.id);
    }
    ready.iter().map(|a| a.id.0.to_string()).collect::<Vec<_>>().join(" ")
}

#[test]
fn inputs_are_awaited_and_pseudo_actions_pass() {
    let mut r = graph("1 2p<1 3<2 4");
    assert_eq!(fire(&mut r), "1 4");
    assert_eq!(fire(&mut r), "");
    r.confirm(ActionId(1));
    assert_eq!(fire(&mut r), "3");
    r.confirm(ActionId(3));
    assert!(!r.is_over());
    r.confirm(ActionId(4));
    assert!(r.is_over());
    assert_eq!(r.left_over(), 0);
}

#[test]
fn actions_fire_by_priority_within_the_limits() {
    let mut r = graph("1 2! 3!");
    r.transition.batch_limit = 2;
    assert_eq!(fire(&mut r), "2 3");
    assert_eq!(fire(&mut r), "");
    r.confirm(ActionId(3));
    assert_eq!(fire(&mut r), "1");
    let mut r = graph("1m 2m 3");
    r.transition.migration_limit = Some(1);
    assert_eq!(fire(&mut r), "1 3");
    let mut transition = graph("1 2 3 4!").transition;
    transition.actions[1].node = Some("n2".into());
    let mut r = Runner::new(transition);
    r.limit(|_| 1);
    assert_eq!(fire(&mut r), "4 2");
    r.confirm(ActionId(4));
    assert_eq!(fire(&mut r), "1");
}

#[test]
fn an_abort_lets_the_running_finish_and_drops_the_rest() {
    let mut r = graph("1 2<1");
    fire(&mut r);
    r.abort("test");
    assert!(!r.is_over());
    r.confirm(ActionId(1));
    assert_eq!(fire(&mut r), "");
    assert!(r.is_over());
    assert_eq!(r.left_over(), 1);
}

#[test]
fn abort_still_runs_post_notifications() {
    let mut r = graph("1 2<1 3<2 4<1");
    r.transition.actions[1].priority = ABORT_PROOF_PRIORITY;
    r.transition.actions[2].priority = ABORT_PROOF_PRIORITY;
    fire(&mut r);
    r.abort("the promotion changed an attribute");
    r.confirm(ActionId(1));
    assert_eq!(fire(&mut r), "2");
    r.confirm(ActionId(2));
    assert_eq!(fire(&mut r), "3");
    r.confirm(ActionId(3));
    assert!(r.is_over());
    assert_eq!(r.left_over(), 1);
}

#[test]
fn post_notification_is_owed_while_reachable() {
    let mut r = graph("1 2p<1 3<2 4 5<6 6");
    for (i, priority) in [(1, ABORT_PROOF_PRIORITY), (2, ABORT_PROOF_PRIORITY), (4, ABORT_PROOF_PRIORITY)] {
        r.transition.actions[i].priority = priority;
    }
    r.mark_in_flight(ActionId(1));
    r.mark_in_flight(ActionId(4));
    r.abort("test");
    assert!(r.awaits_post_notification(), "3 follows 1 by way of 2");
    r.fail(ActionId(1));
    assert!(!r.awaits_post_notification(), "nothing follows 4, and 6 will never be done");
}

#[test]
fn an_anonymous_instance_has_one_name_on_every_node() {
    let mut t = graph("1").transition;
    let action = &mut t.actions[0];
    action.key = "redis:1_monitor_0".to_owned();
    let resource = rhapsody_transition::ActionResource {
        id: "redis".to_owned(),
        long_id: Some("redis:1".to_owned()),
        class: "ocf".to_owned(),
        provider: None,
        agent: "redis".to_owned(),
    };
    action.resource = Some(resource);
    crate::transition::instance_names::use_history_key(action);
    assert_eq!(action.key, "redis_monitor_0");
}

#[test]
fn failure_blocks_dependent_actions() {
    let mut r = graph("1 2<1");
    fire(&mut r);
    r.fail(ActionId(1));
    assert!(r.is_over());
}
