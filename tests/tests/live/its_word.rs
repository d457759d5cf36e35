//! What a command says is so, and nothing is left behind.

use rhapsody_tests::{Cluster, can_run_live};

#[test]
fn who_is_cut_off_does_not_say_that_there_is_nothing_to_change() {
    if !can_run_live() {
        return;
    }
    let c = Cluster::start("cut-off", 3, &[]);
    c.ok("n1", "rhapsody property set stonith-enabled=false");
    let policy = "rhapsody tools crm_attribute -n no-quorum-policy -v";
    for (risky, safe) in [
        ("rhapsody property set no-quorum-policy=ignore", "rhapsody property set no-quorum-policy=stop"),
        (&format!("{policy} ignore"), &format!("{policy} stop")),
        ("rhapsody quorum update last_man_standing=1", "rhapsody quorum update last_man_standing=0"),
    ] {
        let warns = |command| c.on("n1", command).stderr.contains("is not safe");
        assert!(warns(risky) && !warns(safe), "{risky}");
    }
    c.must(&["partition", "n3", "/", "n1,n2"]);
    c.see("n3", "it is alone", 20, |v| v.online == ["n3"]);
    for command in ["rhapsody node unstandby n3", "rhapsody crm node online n3", &format!("{policy} stop")] {
        let answer = c.on("n3", command);
        assert!(answer.code != 0 && answer.all().contains("quorum"), "{command}: {}", answer.all());
    }
}
