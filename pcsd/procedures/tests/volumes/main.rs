//! Simulates the commands on volumes with their nodes' steps. A run has one fault at one point, and then a sequel.
//! All combinations are run, so there is no seed.

mod world;

use futures_util::FutureExt;
use rhapsody_cib::Cib;
use rhapsody_procedures::volume::{self, Record, Replacement, Setting};
use rhapsody_requests::volume::{AbandonVolume, AttachDisk, CreateVolume};
use std::collections::BTreeSet;
use world::{Fault, Medium, NODES, Owner, Use, World};

const FAULTS: [Fault; 14] = [
    Fault::Error,
    Fault::Kill,
    Fault::PowerCut,
    Fault::KillWithRunner,
    Fault::PowerCutWithRunner,
    Fault::LostResponse,
    Fault::Repetition,
    Fault::Delay,
    Fault::Cancellation,
    Fault::LostLock,
    Fault::Reuse(0, Use::Filesystem),
    Fault::Reuse(0, Use::Raw),
    Fault::Reuse(1, Use::Filesystem),
    Fault::Reuse(1, Use::Raw),
];
/// More than any command has.
const POINTS_MAX: usize = 500;

/// What happens after the first command.
#[derive(Debug, Clone, Copy)]
enum Sequel {
    Repeat,
    Abandon,
    /// Another administrator wants the same disks, under the same name and under another.
    Rival,
    /// A disk is put to another use before the repetition.
    Reuse(usize, Use),
    /// The volume is used and its resources are deleted. The records then come back from a backup.
    Restore(Damage),
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Damage {
    None,
    Superblock,
    /// The source has a blank disk with the same name and serial number.
    Source,
}

const SEQUELS: [Sequel; 10] = [
    Sequel::Repeat,
    Sequel::Abandon,
    Sequel::Rival,
    Sequel::Reuse(0, Use::Filesystem),
    Sequel::Reuse(0, Use::Raw),
    Sequel::Reuse(1, Use::Filesystem),
    Sequel::Reuse(1, Use::Raw),
    Sequel::Restore(Damage::None),
    Sequel::Restore(Damage::Superblock),
    Sequel::Restore(Damage::Source),
];

fn request(name: &str, mount: &str) -> CreateVolume {
    // The source is the smaller disk, and not the first.
    let disks = NODES.into_iter().rev().map(|node| (node.to_owned(), format!("/dev/disk/by-id/{node}")));
    let mut request = CreateVolume::default();
    (request.name, request.disks, request.mount) = (name.to_owned(), disks.collect(), mount.to_owned());
    request
}

fn setting(world: &World) -> Setting {
    world.state().creations += 1;
    let addresses = ["192.0.2.2", "192.0.2.1"].map(|address| address.parse().unwrap());
    let uuid = format!("uuid-{}", world.state().creations);
    Setting::new(addresses, true, Vec::new(), uuid, "secret".to_owned())
}

/// Nothing in the world waits, except a command whose runner is dead. Returns whether the command has succeeded.
fn run<T, E>(world: &World, command: impl Future<Output = Result<T, E>>) -> bool {
    let has_succeeded = matches!(command.now_or_never(), Some(Ok(_)));
    world.state().recover();
    has_succeeded
}

/// `kept` gets the record, as a backup would.
fn create(world: &World, request: &CreateVolume, kept: &mut Option<Record>) -> bool {
    run(world, async {
        let creation = volume::plan_creation(world, request, &setting(world)).await?;
        *kept = Some(creation.record.clone());
        volume::create(world, &creation, &creation.plan.identities).await
    })
}

fn abandon(world: &World) -> bool {
    run(world, volume::abandon(world, &AbandonVolume::new("data", Default::default()), false))
}

fn deliver_delayed(world: &World) {
    let delayed = std::mem::take(&mut world.state().delayed);
    delayed.iter().for_each(|(node, step)| _ = run(world, world.deliver(*node, step)));
}

fn require(world: &World, violation: &str, holds: impl FnOnce(&world::State) -> bool) {
    let mut state = world.state();
    if !holds(&state) {
        state.violations.push(violation.to_owned());
    }
}

/// The first command, with its fault.
fn begin(point: usize, fault: Fault, bug: Option<&'static str>) -> (World, Option<Record>) {
    let (world, data, mut record) = (World::new(bug), request("data", "/srv/data"), None);
    world.state().planned = Some((point, fault));
    let has_succeeded = create(&world, &data, &mut record);
    require(&world, "a success lacks its volume", |state| !has_succeeded || state.has_volume("data"));
    require(&world, "an unfinished creation is not named", |state| {
        let is_touched = |node: usize| {
            matches!(state.media[node].owner, Owner::Creation(..)) || !state.nodes[node].files.is_empty()
        };
        state.has_volume("data")
            || (0..2).all(|node| !is_touched(node) || !state.nodes[node].records.is_empty())
    });
    require(&world, "a node that lives has left DRBD up", |state| {
        matches!(fault, Fault::Kill | Fault::KillWithRunner)
            || state.hit.as_deref() == Some("take_down")
            || state.nodes.iter().all(|node| node.up.is_none())
    });
    (world, record)
}

fn follow(world: &World, mut record: Option<Record>, fault: Fault, sequel: Sequel) {
    let data = request("data", "/srv/data");
    match sequel {
        Sequel::Abandon => {
            abandon(world);
            require(world, "an abandoned creation has left something", |state| {
                let is_clean = |node: &world::Node| node.records.is_empty() && node.up.is_none();
                matches!(fault, Fault::Reuse(..))
                    || state
                        .nodes
                        .iter()
                        .all(|node| is_clean(node) && node.files.is_empty() != state.has_volume("data"))
            });
        }
        Sequel::Rival => {
            create(world, &request("data", "/srv/other"), &mut None);
            create(world, &request("other", "/srv/other"), &mut None);
        }
        Sequel::Reuse(node, usage) => drop(world.state().reuse(node, usage)),
        Sequel::Repeat | Sequel::Restore(_) => {}
    }
    let had_volume = world.state().has_volume("data");
    create(world, &data, &mut record);
    require(world, "V1: the cluster gets a foreign disk", |state| {
        had_volume
            || !state.has_volume("data")
            || state.media.iter().all(|medium| medium.owner != Owner::Foreign)
    });
    if matches!(sequel, Sequel::Repeat) && !matches!(fault, Fault::Reuse(..)) {
        require(world, "the repetition has not finished the creation", |state| {
            state.has_volume("data")
                && state.completed_formats == 1
                && state.nodes.iter().all(|node| node.records.is_empty())
        });
    }
    deliver_delayed(world);
    if let (Sequel::Restore(damage), Some(record), true) =
        (sequel, record, !matches!(fault, Fault::Reuse(..)))
    {
        restore(world, &record, damage);
    }
}

fn restore(world: &World, record: &Record, damage: Damage) {
    {
        let mut state = world.state();
        state.cib = Some(Cib::empty());
        state.nodes.iter_mut().for_each(|node| drop(node.records.insert("data".to_owned(), record.clone())));
        match damage {
            Damage::None => {}
            Damage::Superblock => state.media[0].filesystem = None,
            Damage::Source => state.media[0] = Medium::default(),
        }
    }
    let has_succeeded = create(world, &record.request, &mut None);
    require(world, "a restored record has the wrong result", |_| has_succeeded == (damage == Damage::None));
    // The node does not rely on the command's refusal.
    if damage == Damage::Superblock {
        run(world, world.deliver(0, &volume::Step::Format(record.clone())));
    }
}

/// Runs all combinations, until `is_enough` says so of a violation. Returns the points that were hit, and the violations.
fn simulate_all(
    bug: Option<&'static str>,
    is_enough: impl Fn(&str) -> bool,
) -> (BTreeSet<String>, Vec<String>) {
    let (mut points, mut found, mut states) = (BTreeSet::new(), Vec::new(), BTreeSet::new());
    for (point, fault) in (0..POINTS_MAX).flat_map(|point| FAULTS.map(|fault| (point, fault))) {
        let mut worlds = vec![(begin(point, fault, bug).0, None)];
        let Some(hit) = worlds[0].0.state().hit.take() else { return (points, found) };
        // Most faults end in a state that another has reached before.
        if states.insert((worlds[0].0.state().summary(), matches!(fault, Fault::Reuse(..)))) {
            for sequel in SEQUELS {
                let (world, record) = begin(point, fault, bug);
                follow(&world, record, fault, sequel);
                worlds.push((world, Some(sequel)));
            }
        }
        for (world, sequel) in worlds {
            let describe = |text| format!("{text}: {fault:?} at {point} ({hit}), then {sequel:?}");
            found.extend(world.state().violations.iter().map(describe));
        }
        if found.iter().any(|text| is_enough(text)) {
            return (points, found);
        }
        points.insert(hit);
    }
    panic!("the creation does not end");
}

#[test]
fn a_creation_survives_each_fault_at_each_point() {
    let (points, violations) = simulate_all(None, |_| false);
    assert!(
        violations.is_empty(),
        "{} violations, such as {:#?}",
        violations.len(),
        &violations[..violations.len().min(12)]
    );
    let requests = [
        "Record",
        "Examine",
        "try",
        "configure",
        "prepare",
        "format",
        "seal",
        "forget",
        "the change of the CIB",
    ];
    let effects = [
        "store_record",
        "install_file",
        "mark",
        "create_metadata",
        "stamp",
        "promote_alone",
        "make_filesystem",
        "take_down",
    ];
    for point in requests.into_iter().chain(effects) {
        assert!(points.contains(point), "no fault has hit {point}");
    }
}

#[cfg(debug_assertions)]
#[test]
fn a_planted_bug_is_noticed() {
    for (bug, property) in [("TrustsExamination", "V1"), ("FormatsAgain", "V2"), ("AddsEarly", "V3")] {
        let (_, violations) = simulate_all(Some(bug), |text| text.starts_with(property));
        assert!(violations.iter().any(|text| text.starts_with(property)), "{bug} went unnoticed");
    }
}

#[test]
fn a_shared_disk_without_a_serial_number_is_never_formatted() {
    let world = World::new(None);
    world.state().is_shared = true;
    for _ in 0..2 {
        assert!(!create(&world, &request("data", "/srv/data"), &mut None));
    }
    let state = world.state();
    assert_eq!((state.completed_formats, &state.violations[..]), (0, &[][..]));
}

#[test]
fn nothing_is_written_without_the_identities_of_these_disks() {
    let world = World::new(None);
    let creation = volume::plan_creation(&world, &request("data", "/srv/data"), &setting(&world))
        .now_or_never()
        .unwrap()
        .unwrap();
    let found = &creation.plan.identities;
    for given in [vec![], vec![found[0].clone()], vec![found[0].clone(), "n2:0".to_owned()]] {
        assert!(!run(&world, volume::create(&world, &creation, &given)));
        let state = world.state();
        assert_eq!(state.reports.last().unwrap().message.code, "VOLUME_NOT_CONFIRMED");
        assert!(
            state.nodes.iter().all(|node| node.records.is_empty())
                && state.media.iter().all(|it| it.owner == Owner::Nobody)
        );
    }
    // A quarter of a gigabit.
    assert_eq!((creation.record.nodes(), creation.record.rate), (NODES, Some(31)));
}

fn attach(world: &World, size: u64) -> bool {
    let request = AttachDisk::new("data", "n2", "/dev/disk/by-id/new");
    let volume = Replacement::new("n1", None, size, 0);
    run(world, async {
        let (attachment, plan) = volume::plan_attachment(world, &request, &volume).await?;
        volume::attach_disk(world, &attachment, &plan.identities).await
    })
}

#[test]
fn an_attachment_survives_each_fault_at_each_point() {
    let size = 100 << 20;
    for (point, fault) in (0..16).flat_map(|point| FAULTS.map(|fault| (point, fault))) {
        let world = World::new(None);
        world.state().planned = Some((point, fault));
        attach(&world, size);
        let is_foreign = world.state().media[1].owner == Owner::Foreign;
        assert_eq!(attach(&world, size), !is_foreign, "{fault:?} at {point}");
        deliver_delayed(&world);
        assert_eq!(world.state().violations, [""; 0], "{fault:?} at {point}");
    }
    // The disk has 101 MiB, of which the metadata take 40 KiB.
    assert!(attach(&World::new(None), (101 << 20) - (40 << 10)));
    assert!(!attach(&World::new(None), (101 << 20) - (36 << 10)));
}

#[test]
fn a_creation_that_the_previous_release_has_begun_can_be_finished() {
    let (world, request) = (World::new(None), request("data", "/srv/data"));
    let creation = volume::plan_creation(&world, &request, &setting(&world)).now_or_never().unwrap().unwrap();
    let file = creation.record.file().replace("\"PATH=/run/rhapsody/sbin:$PATH ", "").replace(".sh\"", ".sh");
    assert_ne!(file, creation.record.file());
    for node in &mut world.state().nodes {
        node.records.insert("data".to_owned(), creation.record.clone());
        node.files.insert("data".to_owned(), file.clone());
    }
    assert!(create(&world, &request, &mut None));
}
