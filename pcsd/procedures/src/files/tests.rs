use super::ledger::compare;
use super::run::{Remedy, can_be_cancelled, remedy};
use super::*;
use crate::Claim;
use rhapsody_conf::Conf;

fn names(names: &str) -> Vec<String> {
    names.split_whitespace().map(str::to_owned).collect()
}

fn conf(cluster: &str, version: u64, nodes: &str) -> Conf {
    let node =
        |name: &String| format!("node {{\nname: {name}\nnodeid: {}\nring0_addr: {name}\n}}\n", &name[1..]);
    let nodes: String = names(nodes).iter().map(node).collect();
    Conf::parse(&format!(
        "totem {{\ncluster_name: {cluster}\nconfig_version: {version}\n}}\nnodelist {{\n{nodes}}}\n"
    ))
    .unwrap()
}

fn record(kind: Claim, plan: Plan, done: usize) -> Record {
    let (nodes, holders, by) = (names("n3"), names("n1 n2 n3"), "ann".to_owned());
    Record {
        kind,
        nodes,
        plan,
        details: String::new(),
        name: String::new(),
        by,
        since: 0,
        holders,
        done,
        is_join: false,
    }
}

fn removal(done: usize) -> Record {
    record(Claim::Removal, Plan::removal(&conf("c", 1, "n1 n2 n3"), &conf("c", 2, "n1 n2"), &[]), done)
}

#[test]
fn a_removal_erases_last_and_is_undone_only_until_the_cluster_has_reloaded() {
    use Action::*;
    let steps: Vec<Action> = removal(0).plan.steps.iter().map(|step| step.action).collect();
    assert_eq!(steps, [Disable, Stop, WriteConf, Reload, Forget, Erase]);
    let failed = Outcome::failed(Vec::new(), Vec::new());
    let remedies: Vec<Remedy> = (0..6).map(|done| remedy(&removal(done), &failed, false)).collect();
    assert_eq!(
        remedies,
        [Remedy::Undo, Remedy::Undo, Remedy::Undo, Remedy::Undo, Remedy::GoOn, Remedy::Halt]
    );
    assert_eq!(remedy(&removal(3), &Outcome::Unknown, false), Remedy::Halt);
    assert_eq!(remedy(&removal(2), &failed, true), Remedy::Halt, "a node may have started with the new file");
    assert!(can_be_cancelled(&removal(2)) && !can_be_cancelled(&removal(3)));
}

#[test]
fn a_record_names_its_step_and_the_commands_that_end_it() {
    let text = removal(1).describe();
    assert!(text.starts_with("the removal of n3 is not finished (by ann since 19"), "{text}");
    assert!(
        text.contains("at the step of stopping n3); run 'rhapsody cluster node remove n3' to finish it"),
        "{text}"
    );
}

#[test]
fn a_repeated_command_leaves_alone_what_has_changed_since() {
    let check = |record: &Record, reached: &str, confs: &[(&str, Conf)]| {
        let mut nodes = Nodes { reached: names(reached), ..Nodes::default() };
        let confs: Vec<(String, Conf)> =
            confs.iter().map(|(node, conf)| ((*node).to_owned(), conf.clone())).collect();
        let result = compare(record, &Command::new(record.kind, "", &[]), &mut nodes, &confs);
        result.map(|up_to_date| (up_to_date, nodes.reached)).map_err(|report| report.message.message)
    };
    let (before, after, other) = (conf("c", 1, "n1 n2 n3"), conf("c", 2, "n1 n2"), conf("other", 1, "n3"));
    let half_done = [("n1", after.clone()), ("n2", before.clone()), ("n3", other.clone())];
    assert_eq!(check(&removal(2), "n1 n2 n3", &half_done), Ok((names("n1"), names("n1 n2"))));
    assert!(
        check(&removal(2), "n1 n2", &[("n2", conf("c", 2, "n1 n2 n4"))])
            .unwrap_err()
            .contains("on n2 was changed")
    );
    assert!(check(&removal(2), "n3", &[]).unwrap_err().contains("it needs n1, n2"));

    let addition = record(Claim::Addition, Plan::addition(&after, &before, Default::default()), 3);
    assert!(check(&addition, "n1 n2 n3", &[("n3", other)]).unwrap_err().contains("n3 is in another cluster"));
    assert!(check(&addition, "n1 n2", &[]).unwrap_err().contains("it needs n3"));
}

#[test]
fn a_record_holds_no_key_and_a_cut_one_is_refused() {
    let plan = Plan::key(&names("n1"), vec![77; 16], Some(vec![88; 16]));
    let text =
        serde_json::to_string(&Entry { serial: 1, record: Some(record(Claim::Key, plan, 0)) }).unwrap();
    assert!(!text.contains("77") && !text.contains("88"), "{text}");
    assert!((0..text.len()).all(|length| serde_json::from_str::<Entry>(&text[..length]).is_err()));
    assert!(removal(usize::MAX).describe().contains("not finished"));
}
