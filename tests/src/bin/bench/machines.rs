//! Measures the outage of nginx during a reboot, an upgrade and a power cut, on three systemd machines. The original
//! stack runs first, with its own units. Our packages then replace it on the same machines. Each stack has the
//! timeouts that its own `cluster setup` gives.

use crate::options::wants_peer;
use crate::table::Table;
use rhapsody_tests::{Cluster, LENT_PROGRAMS, Outage, Site, has};
use std::path::Path;
use std::time::{Duration, Instant};

/// What our `cluster setup` writes. pcs writes no timeouts.
const OUR_TOTEM: &str = "token: 2150\ntoken_coefficient: 450\n";
/// Two revisions of our packages, which contain the same programs.
const OLD_REVISION: usize = 1;
const NEW_REVISION: usize = 2;

/// The maintainer scripts that dpkg runs for an upgrade of both packages, in dpkg's order. Pacemaker is stopped before
/// its files are unpacked, and Corosync is restarted afterwards. No files are replaced, because the lab has no other
/// version; in maintenance mode the service keeps running during that time anyway.
const PEER_UPGRADE: &str = r#"set -e
run() {
  script=/var/lib/dpkg/info/$1.$2 version=$(dpkg-query -W -f '${Version}' $1)
  [ ! -e $script ] || DPKG_MAINTSCRIPT_PACKAGE=$1 DPKG_MAINTSCRIPT_NAME=$2 $script $3 $version
}
for package in corosync pacemaker; do
  for step in prerm preinst postrm; do run $package $step upgrade; done
done
for package in corosync pacemaker; do run $package postinst configure; done"#;

/// The outages of one stack, one for each run.
#[derive(Default)]
struct Figures {
    reboots: Vec<Outage>,
    upgrades: Vec<Outage>,
    power_cuts: Vec<Outage>,
}

/// Measures all three scenarios on both stacks.
pub fn measure(table: &mut Table, runs: usize) {
    let Some(lab) = boot() else { return };
    // Pacemaker waits 20 s for an existing DC, so the packages are built in the meantime.
    let peer_site = wants_peer().then(|| start_peer(&lab)).flatten();
    lab.give_packages(OLD_REVISION);
    lab.give_packages(NEW_REVISION);
    let peer = peer_site.map_or_else(Figures::default, |site| measure_peer(&lab, &site, runs));
    let ours = measure_ours(&lab, runs);
    add_reboot_rows(table, &ours.reboots, &peer.reboots);
    add_rows(table, "upgrade of all three in turn", "0 ms", &ours.upgrades, &peer.upgrades);
    add_rows(table, "power cut of the holder, with its fencing", "-", &ours.power_cuts, &peer.power_cuts);
}

/// Measures only our planned reboots, to allow many runs.
pub fn measure_reboots(table: &mut Table, runs: usize) {
    let Some(lab) = boot() else { return };
    lab.give_packages(OLD_REVISION);
    let ours = run_reboots("ours", &start_ours(&lab), runs);
    add_reboot_rows(table, &ours, &[]);
}

/// Measures the original stack, and then stops and disables it.
fn measure_peer(lab: &Cluster, site: &Site, runs: usize) -> Figures {
    site.configure();
    let figures = run_scenarios("the peer", site, runs, |_| {
        site.in_turn_under_maintenance(|node| drop(lab.ok(node, PEER_UPGRADE)))
    });
    lab.on_each(|node| drop(lab.ok(node, "systemctl disable --now pacemaker corosync")));
    figures
}

fn measure_ours(lab: &Cluster, runs: usize) -> Figures {
    // Alternate between upgrade and downgrade, which do the same work.
    let revision = |run: usize| [NEW_REVISION, OLD_REVISION][run % 2];
    let site = start_ours(lab);
    run_scenarios("ours", &site, runs, |run| site.in_turn(None, |node| lab.upgrade(node, revision(run))))
}

/// Returns `None` if a program that the scenarios need is not installed.
fn boot() -> Option<Cluster> {
    ["systemctl", "dpkg-shlibdeps", "nginx"]
        .into_iter()
        .all(has)
        .then(|| Cluster::boot_with("bench-machines", 3, &["--systemd", "--bare"]))
}

/// Starts the original stack if it is installed, without waiting for it to form a cluster.
fn start_peer(lab: &Cluster) -> Option<Site<'_>> {
    // Our own packages install these names as symlinks.
    let is_real = |path: &str| Path::new(path).symlink_metadata().is_ok_and(|file| file.is_file());
    if !["/usr/sbin/corosync", "/usr/sbin/pacemakerd"].into_iter().all(is_real) {
        println!("the real stack is not installed: its column stays empty");
        return None;
    }
    let link_agent = format!("ln -sf {LENT_PROGRAMS}/rhapsody-agent /usr/sbin/fence_rhapsody_lab");
    lab.on_each(|node| drop(lab.ok(node, &link_agent)));
    Some(Site::start_with_totem(lab, ""))
}

fn start_ours(lab: &Cluster) -> Site<'_> {
    lab.on_each(|node| lab.install(node, OLD_REVISION));
    let site = Site::start_with_totem(lab, OUR_TOTEM);
    site.configure();
    site
}

/// `upgrade` receives the number of the run. Power cuts come last, because the earlier steps assert that the
/// fencing history is empty.
fn run_scenarios(stack: &str, site: &Site, runs: usize, upgrade: impl Fn(usize) -> Outage) -> Figures {
    let reboots = run_reboots(stack, site, runs);
    let upgrades = repeat(&format!("{stack}, upgrade"), runs, |run| {
        let outage = upgrade(run);
        assert!(!site.has_fenced(), "{stack}: a node was fenced for an upgrade");
        outage
    });
    let power_cuts = repeat(&format!("{stack}, power cut"), runs, |_| site.cut_power(&site.settled()));
    Figures { reboots, upgrades, power_cuts }
}

fn run_reboots(stack: &str, site: &Site, runs: usize) -> Vec<Outage> {
    repeat(&format!("{stack}, reboot"), runs, |_| {
        let outage = site.reboot(&site.settled());
        assert!(!site.has_fenced(), "{stack}: a node was fenced for a planned reboot");
        outage
    })
}

/// Runs `step` repeatedly and prints each result at once, because the table appears only minutes later.
fn repeat(label: &str, runs: usize, step: impl Fn(usize) -> Outage) -> Vec<Outage> {
    let run_once = |run| {
        let begin = Instant::now();
        let outage = step(run);
        let (page, address) = (outage.page.as_millis(), outage.address.as_millis());
        eprintln!(
            "{label}: no page for {page} ms, no address for {address} ms (took {:.0?})",
            begin.elapsed()
        );
        outage
    };
    (0..runs).map(run_once).collect()
}

fn add_reboot_rows(table: &mut Table, ours: &[Outage], peer: &[Outage]) {
    add_rows(table, "planned reboot of the holder", "no fencing", ours, peer);
}

/// Adds one row for the outage of nginx, and one for that of its address.
fn add_rows(table: &mut Table, scenario: &str, target: &'static str, ours: &[Outage], peer: &[Outage]) {
    let mut add_row = |name: &str, select: fn(&Outage) -> Duration| {
        let ms =
            |outages: &[Outage]| outages.iter().map(|outage| select(outage).as_secs_f64() * 1000.0).collect();
        table.add(&format!("{scenario}: outage of {name}"), "ms", target, ms(ours), ms(peer));
    };
    add_row("nginx", |outage| outage.page);
    add_row("the address", |outage| outage.address);
}
