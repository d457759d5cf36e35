//! The originals' units that a site has enabled, disabled, masked or replaced.

use super::{List, read};
use rhapsody_engine::files::names_in;
use rhapsody_engine::unit_files;
use rhapsody_host::Paths;
use rhapsody_host::system::{ADMIN_UNITS, RUNTIME_UNITS};
use std::path::Path;

/// `packaging/node/take-over` puts an empty file here for each state that it has not carried over.
pub(super) const RECORDS: &str = "/etc/rhapsody/takeover";

/// Whether the daemon's unit is from our replacement packages. Otherwise it has no influence on ours.
pub(super) fn has_placeholder(paths: &Paths, daemon: &str) -> bool {
    paths.at(&format!("/usr/lib/rhapsody/start-{daemon}")).exists()
}

pub(super) fn is_masked(paths: &Paths, daemon: &str) -> bool {
    [ADMIN_UNITS, RUNTIME_UNITS].iter().any(|directory| {
        paths
            .at(&format!("{directory}/{daemon}.service"))
            .read_link()
            .is_ok_and(|to| to == Path::new("/dev/null"))
    })
}

fn is_recorded(paths: &Paths, state: &str) -> bool {
    paths.at(RECORDS).join(state).exists()
}

fn enabled_units(paths: &Paths) -> Vec<String> {
    names_in(&paths.at(ADMIN_UNITS).join("multi-user.target.wants"))
}

pub(super) fn add_pcsd(list: &mut List, paths: &Paths) {
    add_replaced(list, paths, "pcsd");
    if !has_placeholder(paths, "pcsd") {
        return;
    }
    let fix = "all commands need it, so limit its clients instead";
    match (is_masked(paths, "pcsd"), is_recorded(paths, "pcsd-masked")) {
        (true, true) => list.ignore("pcsd:masked", "pcsd.service is masked, but rhapsody-pcsd runs", fix),
        (true, false) => list.applied.push(
            "pcsd.service is masked, so rhapsody-pcsd cannot start until you run 'systemctl unmask pcsd'"
                .to_owned(),
        ),
        _ if is_recorded(paths, "pcsd-disabled")
            && enabled_units(paths).iter().any(|it| it == "rhapsody-pcsd.service") =>
        {
            list.ignore("pcsd:disabled", "pcsd.service was disabled, but rhapsody-pcsd is enabled", fix);
        }
        _ => {}
    }
}

pub(super) fn add_core(list: &mut List, paths: &Paths) {
    for daemon in ["corosync", "pacemaker"] {
        add_replaced(list, paths, daemon);
        if has_placeholder(paths, daemon) && is_masked(paths, daemon) {
            list.applied
                .push(format!("{daemon}.service is masked, so the cluster cannot start on this node"));
        }
    }
    if !is_recorded(paths, "pacemaker-disabled") {
        return;
    }
    let enabled = enabled_units(paths);
    if enabled.iter().any(|unit| unit == "rhapsody-core.service") {
        return;
    }
    list.applied.push("pacemaker.service did not start at boot, so rhapsody-core is disabled".to_owned());
    if is_recorded(paths, "corosync-enabled") {
        list.ignore(
            "corosync:enabled",
            "Only Corosync started at boot, so the cluster stays disabled",
            "a node that joins also runs resources; 'rhapsody cluster enable' allows that",
        );
    }
    for unit in enabled.iter().filter(|unit| starts_corosync(paths, unit)) {
        let text = format!("{unit} starts corosync.service at boot, which now also runs resources");
        list.ignore(&format!("{unit}:enabled"), &text, "disable that unit to keep the node out after a boot");
    }
}

fn starts_corosync(paths: &Paths, enabled_unit: &str) -> bool {
    let mut files = unit_files::drop_ins(paths, enabled_unit.trim_end_matches(".service"));
    files.push(format!("{ADMIN_UNITS}/multi-user.target.wants/{enabled_unit}"));
    files.iter().filter_map(|file| read(paths, file).ok()).any(|text| {
        unit_files::parse(&text).iter().any(|setting| {
            ["Requires", "Wants", "BindsTo"].contains(&setting.key)
                && setting.value.split_whitespace().any(|unit| unit == "corosync.service")
        })
    })
}

/// Adds a whole unit file of the site, unless it is an edited copy of our placeholder.
fn add_replaced(list: &mut List, paths: &Paths, daemon: &str) {
    let file = format!("{ADMIN_UNITS}/{daemon}.service");
    let text = list.text_of(paths, &file);
    if !text.is_empty() && !text.contains("/usr/lib/rhapsody/start-") {
        let fix = "move your changes into a drop-in, and remove the file";
        list.ignore(&file, &format!("The settings in {file} have no effect"), fix);
    }
}
