//! The dumps in `testdata` are those of drbdadm 9.22, and the states those of DRBD 8.4.11.

#[path = "testdata/samples.rs"]
mod samples;

use super::config::{self, Config, Resource, Volume};
use super::state::{Generations, State};
use super::*;
use samples::{AFTER_SPLIT, BEFORE_SPLIT, DUMP_8};

const DUMP_9: &str = include_str!("testdata/dump-9.txt");
const FENCING: &str = "fencing          resource-and-stonith;";
const SYNC_TARGET: &str = "\
data role:Secondary suspended:no
    write-ordering:flush
  volume:0 minor:0 disk:Inconsistent
      size:65496 read:0 written:8072 al-writes:16 bm-writes:0 upper-pending:0
      lower-pending:0 al-suspended:no blocked:no
  peer connection:Connected role:Secondary congested:no
    volume:0 replication:SyncTarget peer-disk:UpToDate done:12.32
        resync-suspended:no
        received:8072 sent:0 out-of-sync:57424 pending:0 unacked:0
";

fn data(dump: &str) -> Resource {
    Config::parse(dump).unwrap().resources.remove("data").unwrap()
}

#[test]
fn a_dump_of_each_version_gives_its_hosts() {
    let volume = |minor, disk: Option<&str>, metadata: Option<&str>| Volume {
        minor: Some(minor),
        disk: disk.map(str::to_owned),
        metadata_disk: metadata.map(str::to_owned),
    };
    for resource in [data(DUMP_8), data(DUMP_9)] {
        assert_eq!(
            resource.host("n2").unwrap().volumes,
            [volume(0, Some("/dev/disk/by-id/virtio-two"), None)]
        );
        assert_eq!((Vec::from_iter(resource.ports), resource.lack_of_fencing), (vec![7789], None));
    }
    let three = &Config::parse(DUMP_9).unwrap().resources["three"];
    let second = volume(11, Some("/dev/vg/b"), Some("/dev/vg/meta"));
    assert_eq!(three.host("n2").unwrap().volumes, [volume(10, Some("/dev/other/a"), None), second]);
    assert!(three.host("n3").unwrap().volumes.iter().all(|volume| volume.disk.is_none()));
    assert_eq!(Vec::from_iter(three.ports.clone()), [7000, 7001, 7002]);
    assert!(three.has_only_quorum && three.lack_of_fencing.is_none());
    assert_eq!(Vec::from_iter(&three.discarding), ["after-sb-1pri discard-secondary", "protocol A"]);
}

#[test]
fn fencing_needs_its_policy_and_its_handler_from_any_level() {
    let lack = |dump: &str| data(dump).lack_of_fencing;
    let (without_policy, without_handler) =
        (DUMP_8.replace(FENCING, ""), DUMP_8.replace("fence-peer  ", "#"));
    assert_eq!(lack(&without_policy).unwrap(), "a fencing policy");
    assert_eq!(lack(&without_handler).unwrap(), "a fence-peer handler");
    assert_eq!(lack(&format!("common {{ disk {{ {FENCING} }} }} {without_policy}")), None);
    assert_eq!(lack(&format!("common {{ handlers {{ fence-peer /x; }} }} {without_handler}")), None);
    let overridden = DUMP_8.replace(FENCING, "fencing dont-care;");
    assert!(lack(&format!("common {{ disk {{ {FENCING} }} }} {overridden}")).is_some());
    assert!(lack(&without_policy.replace("on n1 {", &format!("on n1 {{ disk {{ {FENCING} }}"))).is_some());
    for (quorum, is_enough) in [("off", false), ("1", false), ("2", true), ("majority", true)] {
        assert_eq!(
            lack(&format!("common {{ options {{ quorum {quorum}; }} }} {without_policy}")).is_none(),
            is_enough
        );
    }
}

#[test]
fn a_resource_overrides_the_discarding_settings_of_the_site() {
    let common = "common { net { protocol A; after-sb-2pri violently-as0p; } }";
    assert!(data(&format!("{common} {DUMP_8}")).discarding.is_empty());
    let dump = format!("{common} {}", DUMP_8.replace("protocol ", "#").replace("and-stonith", "only"));
    assert_eq!(Vec::from_iter(data(&dump).discarding), ["fencing resource-only", "protocol A"]);
}

#[test]
fn secrets_are_found_also_in_a_broken_file() {
    assert_eq!(config::secrets(DUMP_9), ["ab c\"def"]);
    assert_eq!(config::secrets("resource r { net { # shared-secret old\n shared-secret\"a#b\" }"), ["a#b"]);
}

#[test]
fn a_state_has_its_resync_and_its_lack_of_a_peer() {
    let state = State::parse(SYNC_TARGET).unwrap();
    assert_eq!((state.disk(), state.connection(), state.is_primary()), ("Inconsistent", "Connected", false));
    assert_eq!((state.own.size_bytes, state.peers[0].resync_percent), (65496 << 10, Some(12.32)));
    let alone = State::parse(SYNC_TARGET.split("  peer").next().unwrap()).unwrap();
    assert_eq!(alone.connection(), "StandAlone");
    assert!(State::parse("data: No such resource").is_err());
}

#[test]
fn a_quorum_must_survive_the_loss_of_a_host() {
    let rows = [
        ("off", [false; 2]),
        ("1", [false; 2]),
        ("2", [true, false]),
        ("majority", [true, false]),
        ("all", [true; 2]),
    ];
    for (quorum, expected) in rows {
        let config = Config::parse(&DUMP_9.replace("majority", quorum)).unwrap();
        assert_eq!(
            ["data", "three"].map(|name| config.resources[name].quorum_of_all.is_some()),
            expected,
            "{quorum}"
        );
    }
}

#[test]
fn only_settled_copies_differ() {
    let differing = |status: &str| State::parse(status).map(|it| it.differing_bytes(&it.peers[0])).unwrap();
    let verified = SYNC_TARGET.replace("Inconsistent", "UpToDate");
    assert_eq!(
        [SYNC_TARGET, &verified, &verified.replace("Connected", "Connecting")].map(differing),
        [0, 57424 << 10, 0]
    );
    let own = |status: &str| State::parse(status).map(|it| (it.own.suspended, it.own.lacks_quorum)).unwrap();
    assert_eq!(own(SYNC_TARGET), (None, false));
    assert_eq!(own("data suspended:quorum\n  disk:UpToDate quorum:no"), (Some("quorum".to_owned()), true));
}

#[test]
fn generations_are_asked_only_of_an_attached_disk() {
    let devices = |status: &str| State::parse(status).unwrap().attached_devices("data");
    let of_8 = SYNC_TARGET.replace("minor:0", "minor:7");
    let of_9 = of_8.replace("data role", "data node-id:0 role").replace("peer conn", "n2 node-id:1 conn");
    assert_eq!(devices(&of_8), [["7"]]);
    assert_eq!(devices(&of_9), [["data", "1", "0"]]);
    for disk in ["Diskless", "Attaching", "Negotiating", "Failed", "Detaching"] {
        assert!(devices(&of_8.replace("Inconsistent", disk)).is_empty(), "{disk}");
    }
}

#[tokio::test]
async fn an_endless_output_is_cut_off() {
    for script in ["exec yes", "exec yes >&2"] {
        let error =
            run(Command::new("sh").args(["-c", script]), "", Duration::from_secs(600)).await.unwrap_err();
        assert!(error.contains("has printed more than"), "{error}");
    }
}

#[test]
fn copies_have_diverged_only_if_both_have_gone_on() {
    let [old, first, second] =
        [BEFORE_SPLIT, AFTER_SPLIT[0], AFTER_SPLIT[1]].map(|line| Generations::parse(line).unwrap());
    assert!(first.has_diverged_from(second) && second.has_diverged_from(first));
    assert!(
        !first.has_diverged_from(old) && !old.has_diverged_from(first) && !first.has_diverged_from(first)
    );
    assert!(Generations::parse("1:1:0:0:0").is_err());
}

#[test]
fn layout_and_comments_change_nothing() {
    for seed in 0..200 {
        let mut random = fastrand::Rng::with_seed(seed);
        let dump = [DUMP_8, DUMP_9][seed as usize % 2];
        let mut text = String::new();
        for line in dump.lines().filter(|line| !line.trim_start().starts_with('#')) {
            text += line.trim_start();
            text += [" ", "\n", "\r\n", "\t", " # } ; \" {\n", " #\r"][random.usize(..6)];
        }
        assert_eq!(Config::parse(&text), Config::parse(dump), "seed {seed}");
    }
}

#[test]
fn a_damaged_text_never_panics_and_a_cut_one_never_passes_for_whole() {
    for seed in 0..2000 {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut text: Vec<char> =
            [DUMP_8, DUMP_9, SYNC_TARGET, BEFORE_SPLIT][seed as usize % 4].chars().collect();
        for _ in 0..random.usize(1..6) {
            let at = random.usize(..text.len());
            text[at] = random.choice("{};\"\\#: \n\0é9".chars().collect::<Vec<_>>()).unwrap();
        }
        let text: String = text.into_iter().collect();
        let _ = (Config::parse(&text), config::secrets(&text), Generations::parse(&text));
        let percents = State::parse(&text)
            .into_iter()
            .flat_map(|state| state.peers)
            .filter_map(|peer| peer.resync_percent);
        assert!(percents.into_iter().all(|percent| (0.0..=100.0).contains(&percent)), "seed {seed}");
    }
    for end in DUMP_8.find("resource data {").unwrap() + 1..DUMP_8.rfind('}').unwrap() {
        assert!(Config::parse(&DUMP_8[..end]).is_err(), "cut at {end}");
    }
    assert!(Config::parse(&DUMP_8.replace("resource data {", "\x1b[1mresource data {")).is_err());
    assert!(Config::parse(&"a {".repeat(100_000)).is_err());
}

#[tokio::test]
async fn the_error_of_a_program_has_no_secret() {
    let script =
        "echo \"Command 'drbdsetup connect --shared-secret=hush --protocol=C' terminated\" >&2; false";
    let error = run(Command::new("sh").args(["-c", script]), "", Duration::from_secs(600)).await.unwrap_err();
    assert!(error.contains("--protocol=C") && !error.contains("hush"), "{error}");
}

#[tokio::test]
async fn a_report_learns_the_secrets_even_if_drbdadm_fails() {
    let root = tempfile::tempdir().unwrap();
    let (paths, mut secrets) = (Paths::below(root.path()), BTreeSet::new());
    assert_eq!(report(&paths, &mut secrets).await, None);
    let text = b"resource data { net { shared-secret \"0123456789\"; }";
    rhapsody_host::files::write_whole(&paths.at("/etc/drbd.d/data.res"), text, 0o600).unwrap();
    assert!(report(&paths, &mut secrets).await.unwrap().is_err());
    assert_eq!(Vec::from_iter(secrets), ["0123456789"]);
}
