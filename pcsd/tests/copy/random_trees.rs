//! Copies seeded random trees and takes them back. rsync judges the results.

use super::Cluster;
use fastrand::Rng;
use serde_json::json;
use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::Command;

const SEEDS: u64 = 40;
const DIRECTORIES: [&str; 4] = ["", "d", "d/a b", "-e"];
const NAMES: [&str; 6] = ["f", ".hidden", "line\nend", "ü'\"$x", "*,\\", "--delete"];

fn run(program: &str, arguments: &[&str], paths: &[&Path]) -> String {
    let output = Command::new(program).args(arguments).args(paths).output().expect(program);
    assert!(output.status.success(), "{program}: {}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8_lossy(&output.stdout).into_owned()
}

fn differences(one: &Path, other: &Path) -> String {
    run("rsync", &["-aHAXnci", "--delete"], &[&one.join(""), other])
}

/// All its times are on one day of `year`.
fn grow(root: &Path, rng: &mut Rng, is_plain: bool, year: u32) {
    let (mut files, mut all) = (Vec::new(), Vec::new());
    for directory in DIRECTORIES.map(|name| root.join(name)) {
        if directory != root && (rng.u8(..3) == 0 || !directory.parent().unwrap().exists()) {
            continue;
        }
        fs::create_dir(&directory).unwrap();
        for path in NAMES.map(|name| directory.join(name)) {
            match rng.u8(..12) {
                0..4 => {
                    fs::write(&path, ["", "one", "two\0"][rng.usize(..3)]).unwrap();
                    let mode = [0o600, 0o644, 0o2755][rng.usize(..3)];
                    fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
                    files.push(path.clone());
                }
                4 if !is_plain => symlink(["f", "../f", "d", "nowhere"][rng.usize(..4)], &path).unwrap(),
                5 if !is_plain && !files.is_empty() && rng.u8(..3) == 0 => {
                    fs::hard_link(&files[rng.usize(..files.len())], &path).unwrap();
                }
                _ => continue,
            }
            all.push(path);
        }
        all.push(directory);
    }
    for path in &all {
        match rng.u8(..16) {
            _ if is_plain || path.is_symlink() => {}
            0 => _ = run("setfacl", &["-m", "u:daemon:r,g:54321:w"], &[path]),
            1 if path.is_dir() => _ = run("setfacl", &["-dm", "u:nobody:rx"], &[path]),
            2 => rustix::fs::setxattr(path, "user.note", &[rng.u8(..2)], rustix::fs::XattrFlags::empty())
                .unwrap(),
            _ => {}
        }
    }
    for path in &all {
        run("touch", &["-hd", &format!("{year}-01-01 00:{}", rng.u8(..60))], &[path]);
    }
}

#[tokio::test]
#[ignore = "needs rsync and setfacl: make test-system"]
async fn a_tree_is_copied_exactly_or_refused_and_the_undo_is_exact() {
    let (cluster, mut odd_trees_copied) = (Cluster::start().await, 0);
    for seed in 0..SEEDS {
        let (mut rng, path, is_plain) = (Rng::with_seed(seed), format!("/etc/tree{seed}"), seed % 4 == 0);
        let (source, target, before) = (cluster.at(0, &path), cluster.at(1, &path), cluster.at(2, &path));
        grow(&source, &mut rng, is_plain, 2021);
        grow(&target, &mut rng, is_plain || seed % 4 == 1, 2020);
        run("cp", &["-a"], &[&target, &before]);

        let answer = cluster.send(&path, json!({"to": ["n2"], "delete": true})).await;
        if answer["task_finish_type"] == "SUCCESS" {
            assert_eq!(differences(&source, &target), "", "seed {seed}");
            odd_trees_copied += u64::from(!is_plain);
        } else {
            assert!(!is_plain, "seed {seed}: {answer:#}");
            assert_eq!(differences(&before, &target), "", "seed {seed}");
            cluster.succeeds(&path, json!({"to": ["n2"], "delete": true, "force_flags": ["FORCE"]})).await;
        }
        let answer = cluster.send(&path, json!({"to": ["n2"], "undo": true})).await;
        if answer["task_finish_type"] != "SUCCESS" {
            assert!(answer.to_string().contains("which is missing"), "seed {seed}: {answer:#}");
            cluster.succeeds(&path, json!({"to": ["n2"], "undo": true, "force_flags": ["FORCE"]})).await;
        }
        assert_eq!(differences(&before, &target), "", "seed {seed}");
    }
    assert!(odd_trees_copied >= SEEDS / 8, "{odd_trees_copied}");
}

mod long {
    use super::*;

    /// Runs the test above again, with its temporary files on a mount that ends with it.
    #[test]
    #[ignore = "takes long: make test-long"]
    fn the_same_holds_on_xfs() {
        let directory = tempfile::tempdir().unwrap();
        let in_mount = |command: &str| {
            let mount = "truncate -s 320M image; mkfs.xfs -qf image; mkdir -p m; mount -o loop image m";
            let mut shell = Command::new("unshare");
            shell.args(["-m", "sh", "-ec", &format!("{mount}; rm image; TMPDIR=$PWD/m {command}")]);
            shell.arg(std::env::current_exe().unwrap()).current_dir(directory.path()).output().unwrap()
        };
        if !in_mount("true").status.success() {
            return rhapsody_test_support::missing("root, a loop device and XFS");
        }
        let output = in_mount("\"$0\" --ignored a_tree_is_copied_exactly");
        assert!(String::from_utf8_lossy(&output.stdout).contains(" 1 passed"), "{output:?}");
    }
}
