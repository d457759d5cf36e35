//! What this node reports before a command writes anything.

use super::disks::{self, Mention};
use super::{blocking, records};
use crate::app::App;
use rhapsody_cib::Cib;
use rhapsody_host::{Paths, addresses, files};
use rhapsody_inspect::drbd;
use rhapsody_inspect::drbd::config::Config;
use rhapsody_inspect::drbd::handlers::Surroundings;
use rhapsody_procedures::volume::{Examination, Facts, Handlers, PORTS, Reply, path_of_file};
use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::net::{IpAddr, TcpListener};
use std::os::unix::fs::MetadataExt;

const AGENTS: [&str; 2] =
    ["/usr/lib/ocf/resource.d/linbit/drbd", "/usr/lib/ocf/resource.d/heartbeat/Filesystem"];
const PROGRAMS: [&str; 3] = ["drbdadm", "drbdsetup", "drbdmeta"];

pub async fn examine(app: &App, node: &str, question: Examination) -> Reply<Facts> {
    let (paths, name) = (&app.paths, &question.name);
    let (version, mut obstacles) = (drbd::version(paths).await, Vec::new());
    let config = drbd::config(paths, None).await.unwrap_or_else(|reason| {
        obstacles.push(format!("DRBD's configuration cannot be read: {reason}"));
        Config::default()
    });
    let is_up = drbd::is_up(paths, name).await?;
    let mentions = mentions(paths, &cib(app).await?, &config, name)?;
    let mut disk = disks::open(paths, &question.disk, mentions).await.map(|(disk, _)| disk);
    // DRBD's configuration may include files from anywhere.
    let own = config.resources.get(name).and_then(|resource| resource.host(node));
    let is_named =
        own.is_some_and(|host| host.volumes.iter().any(|it| it.disk.as_ref() == Some(&question.disk)));
    disk.iter_mut().for_each(|disk| disk.is_named_by_drbd |= is_named);

    let is_defined = config.resources.contains_key(name) || paths.at(&path_of_file(name)).exists();
    let volumes =
        config.resources.values().flat_map(|resource| &resource.hosts).flat_map(|host| &host.volumes);
    let mut taken_minors: BTreeSet<u32> = volumes.filter_map(|volume| volume.minor).collect();
    let mut taken_ports: BTreeSet<u16> = config.resources.values().flat_map(|it| it.ports.clone()).collect();
    for record in records::load(paths)?.values() {
        taken_minors.insert(record.minor);
        taken_ports.extend(record.members.iter().map(|member| member.address.port()));
    }
    let devices = rhapsody_engine::files::names_in("/sys/block".as_ref());
    taken_minors.extend(devices.iter().filter_map(|device| device.strip_prefix("drbd")?.parse::<u32>().ok()));
    if let Some(address) = question.address {
        let is_taken = |port: &u16| {
            TcpListener::bind((address, *port)).is_err_and(|it| it.kind() == ErrorKind::AddrInUse)
        };
        taken_ports.extend(PORTS.filter(is_taken));
    }

    obstacles.extend(host_obstacles(node, version.as_ref().ok().copied(), question.fstype.as_deref()));
    obstacles.extend(version.as_ref().ok().and_then(|version| lack_of_tools(app, *version)));
    if let Some(mount) = question.mount.clone() {
        let paths = paths.clone();
        obstacles.extend(blocking("the mount point", move || check_mount_point(&paths, &mount)).await.err());
    }
    let mut facts = Facts::new(disk, version, obstacles);
    (facts.is_defined, facts.is_up) = (is_defined, is_up);
    (facts.taken_minors, facts.taken_ports) = (taken_minors, taken_ports);
    facts.link_mbit = question.address.and_then(link_speed);
    Ok(facts)
}

pub async fn cib(app: &App) -> Reply<Cib> {
    let snapshot = app.engine().snapshot().await.map_err(|error| format!("cannot read the CIB: {error}"))?;
    Cib::parse(&snapshot.cib).map_err(|error| format!("cannot read the CIB: {error}"))
}

/// Whether the cluster runs on Pacemaker's daemons, so that its tools work.
pub(super) fn has_pacemaker(app: &App) -> bool {
    app.engine().capabilities().external_daemons
}

fn lack_of_tools(app: &App, version: u8) -> Option<String> {
    let node = Surroundings {
        paths: &app.paths,
        version: Some(version),
        has_pacemaker: has_pacemaker(app),
        is_running: false,
    };
    let [fence, unfence] = Handlers::of(version).commands();
    let missing = Vec::from_iter(node.judge(&fence, &[unfence]).missing_tools).join(", ");
    (!missing.is_empty())
        .then(|| format!("DRBD's fence handler would not find {missing}; install them in /usr/sbin"))
}

fn host_obstacles(node: &str, version: Option<u8>, fstype: Option<&str>) -> Vec<String> {
    let (mut obstacles, host) = (Vec::new(), drbd::host_name());
    if host != node {
        obstacles.push(format!(
            "its 'uname -n' is {host}, and DRBD's fence handler needs that to be the node's name"
        ));
    }
    if rhapsody_engine::systemd::is_enabled("drbd.service") {
        obstacles.push(
            "drbd.service is enabled, but the cluster must start DRBD; run 'systemctl disable drbd'"
                .to_owned(),
        );
    }
    let directories: Vec<_> = std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).collect();
    let mut missing: Vec<String> =
        PROGRAMS.map(str::to_owned).into_iter().chain(fstype.map(|it| format!("mkfs.{it}"))).collect();
    missing.retain(|program| !directories.iter().any(|directory| directory.join(program).is_file()));
    let handlers =
        version.map(Handlers::of).into_iter().flat_map(|handlers| [handlers.fence, handlers.unfence]);
    missing.extend(
        AGENTS
            .into_iter()
            .chain(handlers)
            .filter(|path| !std::path::Path::new(path).is_file())
            .map(str::to_owned),
    );
    if !missing.is_empty() {
        obstacles.push(format!(
            "it lacks {}; install DRBD's utilities and the resource agents",
            missing.join(", ")
        ));
    }
    obstacles
}

/// The fields of each line of a file like fstab.
pub fn table(paths: &Paths, path: &str) -> Reply<Vec<Vec<String>>> {
    let bytes =
        files::read_optional(&paths.at(path)).map_err(|error| format!("cannot read {path}: {error}"))?;
    let text = String::from_utf8_lossy(&bytes.unwrap_or_default()).into_owned();
    let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
    Ok(lines.map(|line| line.split_whitespace().map(str::to_owned).collect()).collect())
}

pub(super) fn check_mount_point(paths: &Paths, mount: &str) -> Reply {
    if table(paths, "/etc/fstab")?
        .iter()
        .any(|fields| fields.get(1).is_some_and(|it| it.trim_end_matches('/') == mount))
    {
        return Err(format!("/etc/fstab mounts something on {mount}"));
    }
    let (path, failed) = (paths.at(mount), |error| format!("cannot read {mount}: {error}"));
    let metadata = match path.symlink_metadata() {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        found => found.map_err(failed)?,
    };
    if !metadata.is_dir() {
        Err(format!("{mount} is not a directory"))
    } else if path.join("..").metadata().map_err(failed)?.dev() != metadata.dev() {
        Err(format!("something is mounted on {mount}"))
    } else if path.read_dir().map_err(failed)?.next().is_some() {
        Err(format!(
            "{mount} has files, which the volume would hide; move them away, and into the volume afterwards"
        ))
    } else {
        Ok(())
    }
}

/// The devices that this node's configuration names, apart from DRBD's resource `own`.
pub(super) fn mentions(paths: &Paths, cib: &Cib, config: &Config, own: &str) -> Reply<Vec<Mention>> {
    let mut found = Vec::new();
    let mut add = |text: &str, place: String| {
        let words = text.split(|it: char| it.is_whitespace() || ",;\"'".contains(it));
        found.extend(words.filter_map(device_path).map(|path| (path, place.clone())));
    };
    for (file, column) in [("/etc/fstab", 0), ("/etc/crypttab", 1)] {
        for field in table(paths, file)?.iter().filter_map(|fields| fields.get(column)) {
            add(&field.replace('"', ""), format!("in {file}"));
        }
    }
    let sbd = crate::local::daemons::sbd::settings(paths)
        .map_err(|error| format!("cannot read sbd's settings: {error}"))?;
    sbd.values().for_each(|value| add(value, "in the settings of sbd".to_owned()));
    for resource in cib.resources().into_iter().flat_map(|section| cib.descendants(section)) {
        for set in cib.children_named(resource, "instance_attributes") {
            for value in cib.children(set).filter_map(|pair| cib.attr(pair, "value")) {
                add(value, format!("by the resource {}", cib.attr(resource, "id").unwrap_or_default()));
            }
        }
    }
    let here = drbd::host_name();
    for (name, resource) in config.resources.iter().filter(|(name, _)| *name != own) {
        let hosts = resource.hosts.iter().filter(|host| host.names.is_empty() || host.names.contains(&here));
        for volume in hosts.flat_map(|host| &host.volumes) {
            volume
                .disk
                .iter()
                .chain(&volume.metadata_disk)
                .for_each(|path| add(path, format!("by DRBD's resource {name}")));
        }
    }
    Ok(found)
}

/// The path that a word names, also as a tag of fstab or as the value of an option.
fn device_path(word: &str) -> Option<String> {
    match word.split_once('=') {
        _ if word.starts_with("/dev/") => Some(word.to_owned()),
        Some((tag @ ("PARTUUID" | "PARTLABEL" | "UUID" | "LABEL" | "ID"), value)) => {
            Some(format!("/dev/disk/by-{}/{value}", tag.to_lowercase()))
        }
        Some((_, value)) if value.starts_with("/dev/") => Some(value.to_owned()),
        _ => None,
    }
}

fn link_speed(address: IpAddr) -> Option<u32> {
    let index = addresses::locals().ok()?.into_iter().find(|local| local.address == address)?.interface;
    let number = |path: std::path::PathBuf| std::fs::read_to_string(path).ok()?.trim().parse::<u32>().ok();
    let mut interfaces = std::fs::read_dir("/sys/class/net").ok()?.flatten().map(|entry| entry.path());
    number(interfaces.find(|path| number(path.join("ifindex")) == Some(index))?.join("speed"))
        .filter(|mbit| *mbit > 0)
}
