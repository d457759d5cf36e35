//! Tests the notifications that a promotable Redis gets.

use super::{TestDir, run, stderr, stdout};

const REDIS: &str = "resource create redis ocf:heartbeat:redis --force";
const TURNED_ON: &str = "gets notify=true";

#[test]
fn each_command_that_makes_a_promotable_redis_turns_its_notifications_on() {
    for (first, line) in [
        ("resource disable a", format!("{REDIS} promotable")),
        (REDIS, "resource promotable redis".to_owned()),
        (format!("{REDIS} clone").as_str(), "resource meta redis-clone promotable=true".to_owned()),
    ] {
        for (command, input) in [(line.as_str(), ""), ("batch", line.as_str())] {
            let dir = TestDir::new();
            stdout(&dir, first);
            let reports = stderr(&run(&dir, command, input.as_bytes()));
            assert_eq!(reports.matches(TURNED_ON).count(), 1, "{command}: {line}: {reports}");
            assert!(dir.text().contains(r#"name="notify" value="true""#), "{command}: {line}");
            let off = run(&dir, "resource meta redis-clone notify=false", b"");
            assert!(!off.status.success() && stderr(&off).contains("replicates nothing"), "{}", stderr(&off));
        }
    }
}

#[test]
fn a_cluster_file_without_the_option_is_applied_once() {
    let dir = TestDir::new();
    stdout(&dir, &format!("{REDIS} promotable"));
    let file = stdout(&dir, "config export").replace("notify = true, ", "").replace(", notify = true", "");
    assert!(!file.contains("notify"), "{file}");
    stdout(&dir, "resource delete redis");
    let apply = || stderr(&run(&dir, "apply input --force", file.as_bytes()));
    assert_eq!(apply().matches(TURNED_ON).count(), 1);
    let applied = dir.text();
    assert!(!apply().contains(TURNED_ON));
    assert_eq!(dir.text(), applied);
}

#[test]
fn a_file_that_crm_writes_gets_only_a_warning() {
    let dir = TestDir::new();
    stdout(&dir, REDIS);
    let reports = stderr(&run(&dir, "crm -F configure clone c redis meta promotable=true", b""));
    assert!(reports.contains("replicates nothing") && !dir.text().contains("notify"), "{reports}");
}
