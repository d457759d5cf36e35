//! Scenarios for which packets count as evidence that a peer is alive, and which link carries data.

use super::*;
use rhapsody_sim::network::Impairment;
use rhapsody_sim::topics::slowness;

fn views_change(report: &Report) -> bool {
    !after(report, 8.0, "view_installed").is_empty()
}

#[test]
fn data_keeps_a_peer_whose_heartbeats_are_lost() {
    for (has_traffic, seed) in [(true, 1), (true, 2), (false, 1)] {
        let mut plan = quiet(seed, 3, Rack::default());
        plan.inject(8000, "n1 gets no heartbeat from n2", |world| {
            world.network.link(1, 0).drops_heartbeats = true;
            world.later(4000, |world| world.network.heal());
        });
        for i in (0..25).filter(|_| has_traffic) {
            plan.inject(8000 + 200 * i, "a change", |world| _ = world.change(1, |_| {}));
        }
        let report = run(seed, plan, true);
        must(&report, views_change(&report) != has_traffic, "only silence changes the view").unwrap();
    }
}

fn small_mtu(seed: u64, links: usize) -> Report {
    let mut plan = Plan { fencing: false, ..quiet(seed, 3, Rack::default()) };
    plan.inject(1, "the links", move |world| world.network.second_ms = (links == 2).then_some(5));
    plan.inject(8000, "the DC's first link loses long datagrams", |world| {
        world.network.small_mtu = world.dc();
        world.checks.mark_disturbed(None, 30_000);
        world.later(21_950, |world| world.network.small_mtu = None);
    });
    slowness::change(&mut plan, 20_000, 1, 5000);
    run(seed, plan, true)
}

#[test]
fn a_link_that_loses_long_datagrams_is_down() {
    fn scenario(seed: u64) -> Result<(), String> {
        let links = 1 + seed as usize % 2;
        let report = small_mtu(seed, links);
        must(&report, views_change(&report) == (links == 1), "the DC is lost only without a second link")
    }
    check(scenario, "NarrowLinkNotCounted");
    #[cfg(debug_assertions)]
    assert!(rhapsody_node::with_bug("CountsNarrowLinks", || scenario(2)).is_err());
}

#[test]
fn a_copy_of_a_running_machine_is_not_admitted() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2 + seed as usize % 2, Rack::default());
        plan.inject(8000 + 7 * seed, "a copy of n2 boots", |world| world.start_copy(1, 10_000));
        let report = run(seed, plan, true);
        must(&report, !views_change(&report), "the view stays")
    }
    check(scenario, "CopyRefused");
    #[cfg(debug_assertions)]
    assert!(rhapsody_node::with_bug("AdmitsCopies", || scenario(1)).is_err());
}

#[test]
fn a_lossy_link_beside_a_sound_one_delays_no_change() {
    fn scenario(seed: u64) -> Result<(), String> {
        let mut plan = quiet(seed, 2, Rack::default());
        plan.inject(1, "the links", |world| world.network.second_ms = Some(1));
        plan.inject(8000, "the first link loses half of its packets", |world| {
            let impairment = Impairment { loss_percent: 50, delay_ms: 10 };
            world.network.impairments.extend([((0, [0, 1]), impairment), ((0, [1, 0]), impairment)]);
        });
        slowness::change(&mut plan, 15_000, 1, 20_000);
        let report = run(seed, plan, true);
        let is_quick = after(&report, 15.0, "ACKNOWLEDGED").iter().any(|at| *at < 15.3);
        must(&report, is_quick && !views_change(&report), "the change is quick, and the view stays")
    }
    check(scenario, "LossyLinkAvoided");
    #[cfg(debug_assertions)]
    assert!(rhapsody_node::with_bug("UsesLossyLinks", || scenario(1)).is_err());
}
