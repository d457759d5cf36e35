use super::*;
use crate::live::identity::tests::summary;

fn survey(host: &str, cluster: &str, conf_version: u64) -> Survey {
    let mut summary = summary(cluster);
    (summary.node, summary.conf_version) = (Some(host.to_owned()), conf_version);
    Survey { answers: vec![Answer { host: host.to_owned(), summary }], missing: Vec::new() }
}

/// Logins on a, b and c. The first two are the chosen cluster `web`.
fn memory() -> Memory {
    let logins =
        HostsFile::parse(r#"{"format_version": 1, "known_hosts": {"a": {}, "b": {}, "c": {}}}"#).unwrap();
    let mut memory = Memory { logins, ..Memory::default() };
    for host in ["a", "b"] {
        memory.learn(&mut survey(host, "web 1 a b", 1));
    }
    memory.chosen = memory.cluster_of("a").cloned();
    memory
}

fn listed(memory: &Memory) -> Vec<String> {
    let line = |it: &ClusterContext| {
        format!("{}{} {}", if memory.is_chosen(it) { "*" } else { "" }, it.name, it.hosts.join(","))
    };
    memory.contexts().iter().map(line).collect()
}

#[test]
fn a_context_follows_its_cluster_and_no_outdated_node() {
    let mut memory = memory();
    for (host, cluster, version, expected) in [
        ("a", "shop 1 a b", 2, "*shop a,b"),
        ("a", "shop 2 a b", 3, "*shop a,b"),
        ("b", "shop 2 a b c d", 4, "*shop a,b,c"),
        ("b", "shop 2 b c d", 5, "*shop b,c"),
        ("a", "shop 2 a b", 3, "*shop b,c"),
    ] {
        memory.learn(&mut survey(host, cluster, version));
        assert_eq!(listed(&memory), [expected], "{cluster}");
    }
}

#[test]
fn a_moved_host_is_refused_until_a_new_login_and_takes_no_choice_along() {
    let mut memory = memory();
    let mut moved = survey("a", "web 2 a c", 1);
    memory.learn(&mut moved);
    assert!(moved.answers.is_empty() && moved.missing[0].1.to_string().contains("host auth a"));
    assert_eq!(listed(&memory), ["*web a,b"]);

    memory.learn_anew(&mut survey("a", "web 2 a c", 1));
    memory.learn_anew(&mut survey("b", "web 1 a b", 1));
    assert_eq!(listed(&memory), ["web@a a,c", "*web@b b"]);
    assert!(memory.context_named("web").is_none());
    assert_eq!(memory.context_named("web@b").unwrap().hosts, ["b"]);
}

#[test]
fn a_node_that_has_missed_a_new_uuid_stays_in_its_cluster() {
    let (mut memory, mut both) = (memory(), survey("a", "web 2 a b", 2));
    both.answers.extend(survey("b", "web 1 a b", 1).answers);
    memory.learn(&mut both);
    assert_eq!(listed(&memory), ["*web a,b"]);
    assert_eq!(both.answers[1].summary.cluster_uuid.as_deref(), Some("2"));
}
