//! Probes of this host as a whole: units, disks, names, certificates, sbd and the witness's vote.

use crate::app::App;
use crate::cluster_files;
use futures_util::future::join_all;
use rhapsody_agents_run::installed::UNIT_KINDS;
use rhapsody_conf::Conf;
use rhapsody_engine::systemd;
use rhapsody_readiness::{Candidate, CertificateExpiry, Finding, NodeEvidence, ResourceProblem, warning};
use rhapsody_watchdog::Announcement;
use rhapsody_watchdog::sysconfig::Settings;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use std::time::Duration;

const FREE_BYTES_MIN: u64 = 16 << 20;
const QUERY_TIMEOUT: Duration = Duration::from_secs(5);

/// Adds the results of all host probes to the evidence.
pub async fn probe(app: &App, candidates: &[Candidate], evidence: &mut NodeEvidence) {
    let here = cluster_files::own_name(app);
    let conf = crate::corosync::text(&app.paths).ok().flatten().and_then(|text| Conf::parse(&text).ok());
    let (units, names) = tokio::join!(units(app, candidates), unresolvable(&here, conf.as_ref()));
    for (candidate, properties) in &units {
        check_unit(&here, candidate, properties, evidence);
    }
    evidence.findings.extend(names.into_iter().chain(full_disks(app, &here)));
    evidence.findings.extend(super::planned::old_promotion_scores(app, candidates));
    evidence.certificates = certificates(app);
    if let Ok(Settings { timeout_s, disks, slot, trusts_quorum, .. }) = Settings::read(&app.paths) {
        let is_daemon = systemd::is_active("sbd.service") || app.paths.at("/run/sbd.pid").exists();
        let is_external = app.engine().capabilities().external_daemons;
        let armed = Announcement { timeout_s, disks: disks.len(), slot: slot.unwrap_or(here) };
        evidence.watchdog = is_daemon.then(|| armed.to_string());
        // The sbd daemon learns of quorum only from Pacemaker.
        evidence.needs_sbd_disks = !trusts_quorum || (is_daemon && !is_external);
        evidence.sbd_disks = disks;
    }
    if app.engine().capabilities().external_daemons && conf.is_some_and(|conf| conf.witness().is_some()) {
        let quorum = app.engine().quorum().await.ok();
        // The member with id 0 is the quorum device.
        let node_votes = |quorum: &rhapsody_api::core::Quorum| -> u32 {
            quorum.members.iter().filter(|member| member.id != 0).map(|member| member.votes).sum()
        };
        evidence.has_witness_vote = quorum.map(|quorum| quorum.total_votes > node_votes(&quorum));
    }
}

/// Returns the output of `systemctl show` for each resource that is a systemd unit.
async fn units<'a>(app: &App, candidates: &'a [Candidate]) -> Vec<(&'a Candidate, String)> {
    let units: Vec<&Candidate> =
        candidates.iter().filter(|candidate| candidate.agent.class == "systemd").collect();
    if units.is_empty() || !app.paths.is_system() {
        return Vec::new();
    }
    let names: Vec<String> = units.iter().map(|candidate| unit_name(candidate)).collect();
    let mut arguments = vec!["show", "--property=Id,LoadState,UnitFileState,After", "--"];
    arguments.extend(names.iter().map(String::as_str));
    let shown = systemd::systemctl(&arguments, QUERY_TIMEOUT).await.unwrap_or_default();
    let blocks: Vec<&str> = shown.trim().split("\n\n").collect();
    let is_complete = blocks.len() == units.len();
    units.into_iter().zip(blocks.into_iter().map(str::to_owned)).filter(|_| is_complete).collect()
}

pub(super) fn unit_name(candidate: &Candidate) -> String {
    let name = &candidate.agent.name;
    if UNIT_KINDS.iter().any(|kind| name.ends_with(kind)) {
        name.to_string()
    } else {
        format!("{name}.service")
    }
}

/// Adds the problems that the unit's `systemctl show` properties reveal.
fn check_unit(here: &str, candidate: &Candidate, properties: &str, evidence: &mut NodeEvidence) {
    let property =
        |name: &str| properties.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix('='));
    let (id, unit) = (&candidate.id, unit_name(candidate));
    if let Some(state @ ("masked" | "bad-setting")) = property("LoadState") {
        let verb = if state == "masked" { "unmask" } else { "status" };
        let text = format!("the unit {unit} cannot be loaded: {state}");
        let fix = format!("run 'systemctl {verb} {unit}' on {here}");
        evidence.resources.insert(id.clone(), ResourceProblem::Missing { text, fix });
    }
    if property("UnitFileState") == Some("enabled") {
        let outcome =
            if candidate.is_single { "so it can run twice" } else { "outside of the cluster's control" };
        evidence.findings.push(warning(
            format!("enabled-at-boot@{id}@{here}"),
            format!("{unit} is enabled on {here} and also starts at boot, {outcome}"),
            format!("run 'systemctl disable {unit}' on {here}"),
        ));
    }
    if property("After").is_some_and(|after| after.split(' ').any(|unit| unit == "rhapsody-core.service")) {
        evidence.findings.push(warning(
            format!("ordered-after-core@{id}@{here}"),
            format!("{unit} on {here} is ordered after rhapsody-core, so a shutdown can stop it behind the cluster's back"),
            "remove that ordering from the unit",
        ));
    }
}

/// Returns a finding for each name in corosync.conf that does not resolve here.
async fn unresolvable(here: &str, conf: Option<&Conf>) -> Vec<Finding> {
    let mut lookups = Vec::new();
    for node in conf.map(|conf| conf.settings().nodes).unwrap_or_default() {
        // An IPv6 address may have a zone, and needs no lookup.
        let names = node.addresses.into_iter().filter(|(_, name)| !name.contains(':'));
        lookups.extend(names.map(|(_, name)| look_up(here, name)));
    }
    join_all(lookups).await.into_iter().flatten().collect()
}

/// Returns a finding if the name does not resolve. A lookup that times out proves nothing, and gives none.
async fn look_up(here: &str, name: String) -> Option<Finding> {
    let lookup = tokio::time::timeout(QUERY_TIMEOUT, tokio::net::lookup_host((name.clone(), 0))).await;
    lookup.is_ok_and(|lookup| lookup.is_err()).then(|| {
        let text = format!("{here} cannot resolve {name}, an address in corosync.conf");
        warning(format!("unresolvable@{name}@{here}"), text, format!("add it to /etc/hosts on {here}"))
    })
}

/// Returns the free bytes of a file system if it is nearly full.
pub(super) fn free_if_full(disk: &rustix::fs::StatVfs) -> Option<u64> {
    let free = disk.f_bavail.saturating_mul(disk.f_frsize);
    (free < FREE_BYTES_MIN && disk.f_bavail < disk.f_blocks / 10).then_some(free)
}

fn full_disks(app: &App, here: &str) -> Vec<Finding> {
    let full = |(name, directory): (&str, std::path::PathBuf)| {
        free_if_full(&rustix::fs::statvfs(&directory).ok()?).map(|free| {
            let text =
                format!("The disk of {} on {here} has only {} KiB free", directory.display(), free >> 10);
            warning(format!("{name}-disk-full@{here}"), text, "make room there")
        })
    };
    [("state", app.paths.state()), ("log", app.paths.log()), ("run", app.paths.run())]
        .into_iter()
        .filter_map(full)
        .collect()
}

/// The expiry times of pcsd's certificate and of the one for the witness.
pub fn certificates(app: &App) -> Vec<CertificateExpiry> {
    let pcsd = app.tls.pair().ok().map(|(certificate, _)| certificate.into_bytes());
    let expiry = |(name, pem): (&str, Option<Vec<u8>>)| {
        // A chain is refused as soon as one of its certificates has expired.
        let pem = pem?;
        let chain = CertificateDer::pem_slice_iter(&pem).map_while(Result::ok);
        let expires_at =
            chain.filter_map(|certificate| rhapsody_tls::validity(&certificate)).map(|(_, end)| end).min()?;
        Some(CertificateExpiry { node: cluster_files::own_name(app), name: name.to_owned(), expires_at })
    };
    let witness = std::fs::read(app.paths.qdevice_identity()).ok();
    [("pcsd", pcsd), ("witness", witness)].into_iter().filter_map(expiry).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_masked_unit_cannot_start_and_an_enabled_one_gets_a_warning() {
        let agent =
            rhapsody_scheduler::config::Agent { class: "systemd".into(), provider: None, name: "web".into() };
        let web = Candidate {
            id: "web".to_owned(),
            agent,
            parameters: Vec::new(),
            meta: Vec::new(),
            is_single: true,
        };
        let checked = |properties| {
            let mut evidence = NodeEvidence::default();
            check_unit("n2", &web, properties, &mut evidence);
            (
                evidence.resources.len(),
                evidence.findings.into_iter().map(|finding| finding.id).collect::<Vec<_>>(),
            )
        };
        assert_eq!(checked("LoadState=loaded\nUnitFileState=disabled\nAfter=network.target"), (0, vec![]));
        assert_eq!(checked("LoadState=masked\nUnitFileState=masked").0, 1);
        let (_, ids) =
            checked("LoadState=loaded\nUnitFileState=enabled\nAfter=a.target rhapsody-core.service");
        assert_eq!(ids, ["enabled-at-boot@web@n2", "ordered-after-core@web@n2"]);
    }
}
