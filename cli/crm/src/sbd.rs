//! The `sbd` level: changes to an existing setup, translated into `stonith sbd` commands.

use crate::delegated::run;
use crate::host::Sbd;
use crate::levels::{Command, Level, MANY, command};
use crate::say;
use crate::shell::{CommandResult, Failure, Shell};
use std::collections::BTreeMap;

pub static LEVEL: Level =
    Level { name: "sbd", about: "fencing by watchdogs and shared disks", commands: &COMMANDS, levels: &[] };

static COMMANDS: [Command; 4] = [
    command("status", (0, 0), "", "the state of sbd on each node", |shell, _| run_sbd(shell, &["status"])),
    command(
        "configure",
        (1, MANY),
        "show [disk_metadata|sysconfig|property] | [{watchdog|allocate|loop|msgwait}-timeout=<seconds>] ... [watchdog-device=<path>]",
        "show or change timeouts and the watchdog",
        configure,
    ),
    command("device", (2, MANY), "{add|remove} <disk> ...", "change the shared disks", device),
    command("purge", (0, 0), "", "delete the fence devices of sbd, and disable it", purge),
];

/// The arguments of `stonith sbd`, for each command that is to run.
type Steps = Vec<Vec<String>>;

fn run_sbd(shell: &mut Shell, words: &[&str]) -> CommandResult {
    run(shell, &[&["stonith", "sbd"], words].concat(), &[])
}

fn apply(shell: &mut Shell, steps: &Steps) -> CommandResult {
    steps.iter().try_for_each(|step| run(shell, &["stonith", "sbd"], step))
}

fn configure(shell: &mut Shell, words: &[String]) -> CommandResult {
    match &words[1..] {
        [verb] if verb == "show" => ["sysconfig", "disk_metadata", "property"]
            .iter()
            .try_for_each(|topic_name| show(shell, topic_name)),
        [verb, topic_name] if verb == "show" => show(shell, topic_name),
        options => {
            let steps = steps_to_configure(shell.host.sbd()?, options)?;
            apply(shell, &steps)
        }
    }
}

fn show(shell: &mut Shell, topic_name: &str) -> CommandResult {
    match topic_name {
        "sysconfig" => run_sbd(shell, &["config"]),
        "disk_metadata" => run_sbd(shell, &["status", "--full"]),
        "property" => {
            let cib = shell.host.read()?;
            let pairs = cib.section("crm_config").into_iter().flat_map(|section| cib.descendants(section));
            for (name, value) in pairs.filter_map(|pair| cib.attr(pair, "name").zip(cib.attr(pair, "value")))
            {
                if ["stonith", "fencing", "watchdog"].iter().any(|topic| name.contains(topic)) {
                    say::line(format!("{name}={value}"));
                }
            }
            Ok(())
        }
        other => {
            Err(format!("sbd.configure: Expected disk_metadata, sysconfig or property, not {other}").into())
        }
    }
}

/// Translates the options of `sbd configure`. `msgwait-timeout` defaults to twice a new
/// `watchdog-timeout`.
fn steps_to_configure(mut sbd: Sbd, options: &[String]) -> Result<Steps, String> {
    let (mut timeouts, mut enable_options) = (BTreeMap::new(), Vec::new());
    for option in options {
        match option.split_once('=') {
            Some(("watchdog-device", path)) => {
                sbd.watchdogs.clear();
                enable_options.push(format!("watchdog={path}"));
            }
            Some((
                name @ ("watchdog-timeout" | "allocate-timeout" | "loop-timeout" | "msgwait-timeout"),
                value,
            )) => {
                if sbd.disks.is_empty() && name != "watchdog-timeout" {
                    return Err(format!("{name} is a timeout of disks, and sbd has none"));
                }
                let seconds: u32 = value
                    .parse()
                    .map_err(|_| format!("{name} must be a number of seconds, not '{value}'"))?;
                timeouts.insert(name.to_owned(), seconds);
            }
            _ => return Err(format!("sbd.configure: {option} is not supported; see 'help sbd configure'")),
        }
    }
    if let Some(seconds) = timeouts.get("watchdog-timeout").copied() {
        enable_options.push(format!("SBD_WATCHDOG_TIMEOUT={seconds}"));
        timeouts.entry("msgwait-timeout".to_owned()).or_insert(seconds.saturating_mul(2));
    }
    let mut steps = vec![[enable_arguments(&sbd), enable_options].concat()];
    if !sbd.disks.is_empty() && !timeouts.is_empty() {
        // A running node would keep its old timeout, while its peers wait only for the new one.
        if sbd.in_use {
            return Err(
                "these timeouts are on the disks, which are in use; run 'crm cluster stop --all' first"
                    .to_owned(),
            );
        }
        sbd.timeouts.retain(|(name, _)| !timeouts.contains_key(name));
        sbd.timeouts.extend(timeouts);
        steps.insert(0, format_arguments(&sbd, &sbd.disks));
    }
    Ok(steps)
}

fn device(shell: &mut Shell, words: &[String]) -> CommandResult {
    let disks = words[2..].iter().flat_map(|word| word.split(';')).filter(|disk| !disk.is_empty());
    let disks: Vec<String> = disks.map(str::to_owned).collect();
    let steps = steps_for_disks(shell.host.sbd()?, &words[1], &disks)?;
    let warning = format!("Everything on {} will be overwritten", disks.join(", "));
    if words[1] == "add"
        && !shell.settings.force
        && !(shell.interactive && shell.confirm(&format!("{warning}. Continue?")))
    {
        return Err(format!("{warning}; confirm that with 'crm -F'").into());
    }
    apply(shell, &steps)?;
    say::warning(
        "if a fence device lists the disks in its parameters, update it when the cluster has restarted",
    );
    Ok(())
}

/// Translates `sbd device add|remove`. New disks are formatted with the timeouts of the existing ones.
fn steps_for_disks(mut sbd: Sbd, verb: &str, disks: &[String]) -> Result<Steps, String> {
    if sbd.disks.is_empty() {
        return Err("sbd runs without disks; 'rhapsody stonith sbd enable' changes that".to_owned());
    }
    let canonical = |path: &String| std::fs::canonicalize(path).unwrap_or_else(|_| path.into());
    for disk in disks {
        match (verb, sbd.disks.iter().position(|known| canonical(known) == canonical(disk))) {
            ("add", None) if !disk.starts_with('/') => return Err(format!("{disk} is not an absolute path")),
            ("add", None) => sbd.disks.push(disk.clone()),
            ("remove", Some(at)) => drop(sbd.disks.remove(at)),
            ("add", Some(_)) => return Err(format!("{disk} is already a disk of sbd")),
            ("remove", None) => return Err(format!("{disk} is not a disk of sbd")),
            _ => return Err(format!("sbd.device: Expected add or remove, not {verb}")),
        }
    }
    if !(1..=3).contains(&sbd.disks.len()) {
        return Err(format!("sbd needs one to three disks, and would have {}", sbd.disks.len()));
    }
    Ok((verb == "add")
        .then(|| format_arguments(&sbd, disks))
        .into_iter()
        .chain([enable_arguments(&sbd)])
        .collect())
}

/// The arguments of `stonith sbd` that enable sbd with these watchdogs and disks.
fn enable_arguments(sbd: &Sbd) -> Vec<String> {
    let mut words = vec!["enable".to_owned()];
    // These watchdogs were accepted when sbd was enabled, so they are not validated again.
    words.extend((!sbd.watchdogs.is_empty()).then(|| "--no-watchdog-validation".to_owned()));
    words.extend(sbd.watchdogs.iter().map(|(node, path)| format!("watchdog={path}@{node}")));
    words.extend(sbd.disks.iter().map(|disk| format!("device={disk}")));
    words
}

/// The arguments of `stonith sbd` that initialize `disks`, which overwrites them.
fn format_arguments(sbd: &Sbd, disks: &[String]) -> Vec<String> {
    let mut words = Vec::from(["device", "setup", "--force"].map(str::to_owned));
    words.extend(disks.iter().map(|disk| format!("device={disk}")));
    words.extend(sbd.timeouts.iter().map(|(name, seconds)| format!("{name}={seconds}")));
    words
}

/// Deletes sbd's fence devices, and then disables sbd. In the other order, a device could report a fencing as
/// successful although no sbd carries it out.
fn purge(shell: &mut Shell, _: &[String]) -> CommandResult {
    if shell.host.file().is_some() {
        return Err("sbd.purge needs a live cluster".into());
    }
    let force = Vec::from_iter(shell.settings.force.then(|| "--force".to_owned()));
    let devices = fence_devices(shell)?;
    if !devices.is_empty() {
        run(shell, &["stonith", "delete"], &[devices, force.clone()].concat())?;
    }
    run(shell, &["stonith", "sbd", "disable"], &force)
}

fn fence_devices(shell: &mut Shell) -> Result<Vec<String>, Failure> {
    let cib = shell.host.read()?;
    let resources = cib.section("resources").into_iter().flat_map(|section| cib.descendants(section));
    let devices = resources
        .filter(|e| matches!(cib.attr(*e, "type"), Some("fence_sbd" | "external/sbd" | "fence_watchdog")));
    Ok(devices.filter_map(|device| cib.attr(device, "id")).map(str::to_owned).collect())
}

#[test]
fn a_change_keeps_the_rest_and_never_formats_a_disk_in_use() {
    let setup = |in_use| Sbd {
        watchdogs: vec![("n1".into(), "/w".into())],
        disks: vec!["/a".into()],
        timeouts: vec![("loop-timeout".into(), 3)],
        in_use,
    };
    let lines = |steps: Steps| steps.iter().map(|step| step.join(" ")).collect::<Vec<_>>();
    let configure = |in_use, option: &str| steps_to_configure(setup(in_use), &[option.into()]).map(lines);
    assert_eq!(configure(true, "watchdog-device=/x").unwrap(), ["enable device=/a watchdog=/x"]);
    assert_eq!(
        configure(false, "watchdog-timeout=9").unwrap()[0],
        "device setup --force device=/a loop-timeout=3 msgwait-timeout=18 watchdog-timeout=9"
    );
    assert!(configure(true, "watchdog-timeout=9").is_err() && configure(false, "loop-timeout=x").is_err());
    let disks = |verb, disk: &str| steps_for_disks(setup(true), verb, &[disk.into()]).map(lines);
    assert_eq!(
        disks("add", "/b").unwrap(),
        [
            "device setup --force device=/b loop-timeout=3",
            "enable --no-watchdog-validation watchdog=/w@n1 device=/a device=/b"
        ]
    );
    assert!(disks("add", "/a").is_err() && disks("remove", "/a").is_err() && disks("remove", "/b").is_err());
}
