use super::*;

#[test]
fn a_list_has_only_names() {
    let mut rng = fastrand::Rng::with_seed(1);
    for _ in 0..200 {
        let mut names: Vec<&str> = (0..rng.usize(1..5))
            .map(|_| rng.choice(["n1", "a.example:3000", "[::1]:2224"]).unwrap())
            .collect();
        let separator = if rng.bool() { "," } else { ", " };
        assert_eq!(Remote::logged_in(&names.join(separator)).names().unwrap(), names);
        names.insert(rng.usize(..=names.len()), rng.choice(["", " ", "n1 n2", "https://n1"]).unwrap());
        assert!(Remote::logged_in(&names.join(separator)).names().is_err(), "{names:?}");
    }
}

#[test]
fn a_deadline_also_ends_a_lookup_that_hangs() {
    let connect = |_: &str| {
        std::thread::sleep(Duration::from_secs(30));
        Err(LiveError::NotRoot)
    };
    let remote = Remote { connect, ..Remote::logged_in("n1") }.within(Duration::from_millis(20));
    let answer = remote.run_for(requests::HOST_SUMMARY, &requests::Nothing {}, survey::TIMEOUT);
    assert!(matches!(answer, Err(LiveError::Silent { .. })));
}

#[test]
fn nothing_is_sent_after_a_missed_answer() {
    let remote = Remote { connect: |_| panic!("a host was contacted"), ..Remote::logged_in("n1") };
    remote.clone().abandon("no agents".to_owned());
    let answer = remote.run_for(requests::CLUSTER_KILL, &requests::Nothing {}, survey::TIMEOUT);
    assert_eq!(answer.err().map(|error| error.to_string()).as_deref(), Some("no agents"));
}

#[test]
fn a_question_through_one_host_has_a_heading() {
    assert_eq!(heading_of_host("n1", Ok(Some("web".to_owned()))), "Cluster: web (n1)");
    let remote =
        Remote { connect: |_| Err(LiveError::Unusable("down".to_owned())), ..Remote::logged_in("n1") };
    assert_eq!(remote.heading().unwrap().as_deref(), Some("Warning: down\nCluster: not known (n1)"));
}
