//! Lists the processes of some units and the containers of this node, so that a rehearsal can tell what has survived a
//! stop.

use super::on_host;
use crate::run::{Ctx, Done};
use rhapsody_inspect::containers::{Container, commands};
use rhapsody_inspect::host::Host;
use rhapsody_inspect::unit::unit_name;
use rhapsody_inspect::{masks, processes};
use rhapsody_procedures::Sighting;
use std::collections::{BTreeMap, BTreeSet};

pub async fn take(ctx: &Ctx, ids: BTreeSet<String>) -> Done<Vec<Sighting>> {
    on_host(ctx, move |host| list(host, &ids)).await
}

fn list(host: &Host, ids: &BTreeSet<String>) -> Vec<Sighting> {
    let all = &host.processes;
    let sight = |pid: u32| {
        let mut sighting = Sighting::default();
        (sighting.pid, sighting.started_ms) = (pid, all.started_ms(pid));
        sighting.name = all.name(pid).to_owned();
        sighting.command = masks::digest(&processes::arguments(pid).join(" "));
        sighting
    };
    let containers = all.containers();
    let mut sightings: BTreeMap<u32, Sighting> = containers.iter().map(|&pid| (pid, sight(pid))).collect();
    for candidate in host.candidates.iter().filter(|it| ids.contains(&it.id) && commands::is_unit(it)) {
        let (service, unit) = (all.of_service(&host.reader, candidate), unit_name(candidate));
        // Other descendants may have left the unit for good, as the logins of sshd do.
        for &pid in service.pids.iter().filter(|pid| all.is_in_unit(**pid, &unit) || containers.contains(pid))
        {
            sightings.entry(pid).or_insert_with(|| sight(pid)).owner = Some(candidate.id.clone());
        }
        let is_running = host.layout.runs_on(&candidate.id, &host.name);
        let is_outside = is_running && Container::of(host, candidate).is_some_and(|it| !it.is_inside);
        let Some(unit) = host.units.get(&candidate.id).filter(|_| is_outside) else { continue };
        let since_boot_ms = unit.starting_ms.start - processes::zero_ms(rustix::time::ClockId::Boottime);
        for sighting in sightings.values_mut().filter(|it| it.started_ms >= since_boot_ms) {
            sighting.possible_owner = Some(candidate.id.clone());
        }
    }
    sightings.into_values().collect()
}
