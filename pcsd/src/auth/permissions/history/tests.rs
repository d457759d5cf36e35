//! Seeded property tests of permissions that change on both sides of a split.

use super::*;
use fastrand::Rng;

const NAMES: [&str; 3] = ["ann", "bob", "joe"];
/// Each includes those before it.
const RANKS: [&[&str]; 4] = [&[], &["read"], &["write"], &["full"]];

fn entry(name: &str, rank: usize) -> Entry {
    Entry {
        kind: "user".into(),
        name: name.into(),
        allow: RANKS[rank].iter().map(|it| (*it).to_owned()).collect(),
    }
}

fn rank(records: &Records, name: &str) -> usize {
    let levels: Vec<String> =
        entries(records).into_iter().filter(|it| it.name == name).flat_map(|it| it.allow).collect();
    RANKS.iter().rposition(|rank| rank.iter().all(|level| levels.iter().any(|it| it == level))).unwrap()
}

fn replacing(records: &Records, new: &Entry) -> Vec<Entry> {
    entries(records).into_iter().filter(|old| old.name != new.name).chain([new.clone()]).collect()
}

/// Records reach another node as a file.
fn receive(node: &Records, theirs: &Records) -> Records {
    merge::merge([node, &from_file(&to_file(theirs))], granted_by_both)
}

fn start() -> Records {
    from_file(&Record { version: 3, value: with_list(json!({}), &json!([entry("joe", 2)])) })
}

#[test]
fn an_account_gets_the_lowest_of_the_changes_that_no_later_one_has_seen() {
    for seed in 0..200 {
        let mut rng = Rng::with_seed(seed);
        // The model: each change with those that its node knew, and what each node knows.
        let mut made: Vec<(&str, usize, BTreeSet<usize>)> = Vec::new();
        let (mut nodes, mut known) = (vec![start(); 3], vec![BTreeSet::new(); 3]);
        let random_steps = (0..rng.usize(..25)).map(|_| (rng.usize(..3), rng.usize(..3))).collect::<Vec<_>>();
        for (to, from) in random_steps.into_iter().chain([(0, 1), (0, 2), (1, 0), (2, 0)]) {
            let before = nodes[to].clone();
            if to == from {
                let (name, rank) = (NAMES[rng.usize(..3)], rng.usize(..4));
                let new = entry(name, rank);
                set(&mut nodes[to], replacing(&before, &new), Some(&new), &made.len().to_string());
                made.push((name, rank, known[to].clone()));
                known[to].insert(made.len() - 1);
            } else {
                nodes[to] = receive(&before, &nodes[from]);
                known[to] = &known[to] | &known[from];
            }
            assert!(nodes[to] == before || data_version(&nodes[to]) > data_version(&before), "seed {seed}");
            for name in NAMES {
                let own: Vec<usize> = known[to].iter().copied().filter(|it| made[*it].0 == name).collect();
                let last = own.iter().filter(|it| !own.iter().any(|later| made[*later].2.contains(it)));
                let expected = last.map(|it| made[*it].1).min().unwrap_or(rank(&start(), name));
                assert_eq!(rank(&nodes[to], name), expected, "{name}, seed {seed}");
            }
        }
        assert!(nodes.iter().all(|node| to_file(node) == to_file(&nodes[0])), "seed {seed}");
    }
}

#[test]
fn an_older_node_is_followed_and_adopts_the_merged_list() {
    // It changes the list and the version, and keeps the other fields.
    let change = |file: Record, new: Entry| {
        let list = json!(sorted(by_account(replacing(&from_file(&file), &new))));
        Record { version: file.version + 1, value: with_list(file.value, &list) }
    };
    let mut ours = start();
    set(&mut ours, Vec::new(), None, "a");
    let older = change(change(to_file(&start()), entry("ann", 1)), entry("bob", 1));
    ours = receive(&ours, &from_file(&older));
    assert_eq!(entries(&ours), [entry("ann", 1), entry("bob", 1)]);
    assert!(data_version(&ours) > older.version);

    let older = change(change(to_file(&ours), entry("joe", 3)), entry("ann", 0));
    assert_eq!(entries(&receive(&ours, &from_file(&older))), [entry("bob", 1), entry("joe", 3)]);
}
