//! Kills the command, and a node, at each step of an engine switch.

use rhapsody_tests::{Cluster, can_run_live, has, until};
use std::time::Duration;

const SWITCH: &str = "rhapsody cluster engine switch";
/// The step that leaves maintenance mode.
const LAST_STEP: usize = 6;

fn cluster(name: &str, nodes: usize) -> Option<Cluster> {
    if !(can_run_live() && has("pacemakerd")) {
        return None;
    }
    let c = Cluster::boot_with(name, nodes, &["--systemd"]);
    c.on_each(|node| drop(c.ok(node, "ln -s rhapsody-agent /usr/sbin/fence_rhapsody_lab")));
    c.authenticate();
    c.set_up("site", &["totem token=3000 consensus=30 --enable --start --wait=180"]);
    c.refused("n1", &format!("{SWITCH} pacemaker"), &["Corosync refuses"]);
    c.ok("n1", "rhapsody cluster config update totem consensus= && rhapsody property set dc-deadtime=5s");
    c.ok(
        "n1",
        &format!("rhapsody stonith create fence fence_rhapsody_lab pcmk_host_list={}", c.nodes().join(",")),
    );
    c.ok("n1", "rhapsody resource create app ocf:heartbeat:Dummy state=/run/app --disabled");
    c.ok("n1", "rhapsody constraint location app prefers n2 && rhapsody resource enable app --wait=60");
    c.ok(
        "n1",
        "rhapsody tools attrd_updater -n storage -U ready && rhapsody tools crm_ticket --force -g -t site",
    );
    Some(c)
}

/// Starts a switch, and kills the command and its pcsd during `step`.
fn interrupt(c: &Cluster, engine: &str, step: usize) {
    let script = format!(
        "{SWITCH} {engine} > /tmp/switch 2>&1 & until grep -qF '[{step}/6]' /tmp/switch; do kill -0 $! || exit 1; sleep 0.02; done
         kill -KILL $!; systemctl kill --signal KILL --kill-whom main rhapsody-pcsd"
    );
    c.ok("n1", &format!("rhapsody status wait 120; : > /tmp/switch; ({script}) || ! cat /tmp/switch"));
    c.shows("n1", "rhapsody pcsd status", &["n1: Online"]);
}

fn nothing_is_lost(c: &Cluster, engine: &str) {
    c.see("n1", "all are online", 180, |v| v.all_online(c.nodes().len()) && v.running("app") == ["n2"]);
    for node in c.nodes() {
        assert_eq!(c.ok(node, "rhapsody cluster engine 2>&1").trim(), engine);
        assert_eq!(c.on(node, "test -e /run/app").code == 0, node == "n2");
    }
    assert!(!c.ok("n1", "rhapsody cluster cib").contains("maintenance-mode"));
    c.shows("n1", "rhapsody status --full", &["storage", "ready", "site", "granted"]);
}

fn steps() -> impl Iterator<Item = (usize, &'static str)> {
    (1..=LAST_STEP).zip(["pacemaker", "embedded"].into_iter().cycle())
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_killed_command_is_finished_on_another_node() {
    let Some(c) = cluster("killed", 2) else { return };
    let started = c.ok("n2", "stat -c %y /run/app");
    for (step, engine) in steps() {
        interrupt(&c, engine, step);
        c.ok("n2", &format!("{SWITCH} {engine}"));
        nothing_is_lost(&c, engine);
        assert_eq!(c.ok("n2", "stat -c %y /run/app"), started, "step {step}");
    }
}

#[test]
#[ignore = "takes long: make test-long"]
fn changes_and_leased_tickets_do_not_meet_a_switch() {
    let Some(c) = cluster("guarded", 2) else { return };
    let ticket = "rhapsody tools crm_ticket --force -t lease";
    c.ok("n1", &format!("{ticket} -g && {ticket} -S expires -v 9999999999"));
    c.refused("n1", &format!("{SWITCH} pacemaker"), &["ticket 'lease'", "two sites"]);
    c.ok("n1", &format!("{ticket} -r"));

    // Only the first step is recorded, so the old engine keeps running.
    interrupt(&c, "pacemaker", 1);
    c.ok("n2", "rhapsody property set maintenance-mode=true");
    c.ok("n2", "rhapsody cluster cib | sed '/maintenance-mode/s/true/false/' > /tmp/managed.xml");
    for change in [
        "property set maintenance-mode=false",
        "cluster cib-push /tmp/managed.xml --config",
        "crm configure property maintenance-mode=false",
        "tools crm_attribute -n maintenance-mode -D",
        "resource meta app maintenance=false",
        "resource cleanup",
        "tools attrd_updater -n storage -N n1 -D",
        "tools crm_ticket --force -r -t site",
    ] {
        c.refused("n2", &format!("rhapsody {change}"), &["engine switch is in progress"]);
    }
    c.ok("n2", &format!("{SWITCH} pacemaker"));
    nothing_is_lost(&c, "pacemaker");
    c.ok("n2", "rhapsody property set maintenance-mode=false");
}

/// Interrupts a switch to `engine` and crashes n2. The remaining nodes then complete a switch to `final_engine`.
fn lose_a_node(c: &Cluster, step: usize, engine: &str, final_engine: &str) {
    interrupt(c, engine, step);
    c.must(&["crash", "n2"]);
    // Until the node has left the membership, it does not count as dead. If the kill came before or after maintenance
    // mode, the running engine fences the node itself.
    until("n2 counts as dead, or is back", Duration::from_secs(60), || {
        let plan = c.on("n1", &format!("{SWITCH} {final_engine} --dry-run")).all();
        let is_back = || c.on("n1", "rhapsody pcsd status").all().contains("n2: Online");
        if plan.contains("will be fenced") || ([1, LAST_STEP].contains(&step) && is_back()) {
            Ok(())
        } else {
            Err(plan)
        }
    });
    c.ok("n1", &format!("{SWITCH} {final_engine}"));
    c.see("n1", "the service is back", 120, |v| v.running("app").len() == 1);
    c.ok("n1", &format!("rhapsody resource meta app after={step}-{final_engine}"));
    // The test never boots n2, so it is on only because it was fenced.
    c.shows("n1", "rhapsody pcsd status", &["n2: Online"]);
    c.ok("n2", &format!("{SWITCH} {final_engine}"));
    nothing_is_lost(c, final_engine);
    c.shows("n2", "rhapsody resource config app", &[&format!("after={step}-{final_engine}")]);
}

#[test]
#[ignore = "takes long: make test-long"]
fn a_quorum_finishes_without_a_dead_node() {
    let Some(c) = cluster("dead", 3) else { return };
    steps().for_each(|(step, engine)| lose_a_node(&c, step, engine, engine));
}

#[test]
#[ignore = "takes long: make test-long"]
fn one_of_two_nodes_goes_back_or_on() {
    let Some(c) = cluster("pair", 2) else { return };
    lose_a_node(&c, 2, "pacemaker", "embedded");
    lose_a_node(&c, 3, "pacemaker", "pacemaker");
}
