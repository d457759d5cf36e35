//! Runs commands in a hostile environment: closed streams, unwritable files and directories, a full disk, and
//! concurrent writers. A command must either succeed, or exit with 1 and a clear error and leave the file unchanged.

#[path = "files/mod.rs"]
mod files;

use rhapsody_test_support::PublicCopy;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Output, Stdio};
use tempfile::TempDir;

const CIB: &str = r#"<?xml version='1.0'?>
<cib crm_feature_set='3.16.1' validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
  <configuration><!-- <![CDATA[ ours ]]> -->
    <crm_config/>
    <nodes/>
    <resources>
      <primitive id='a' class='systemd' type='daemon' description='x&#10;y'/>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>"#;

struct TestDir(TempDir);

impl TestDir {
    fn new() -> TestDir {
        let directory = TempDir::new().unwrap();
        fs::write(directory.path().join("cib.xml"), CIB).unwrap();
        TestDir(directory)
    }

    fn file(&self) -> PathBuf {
        self.0.path().join("cib.xml")
    }

    fn text(&self) -> String {
        fs::read_to_string(self.file()).unwrap()
    }

    fn has_no_other_files(&self) -> bool {
        fs::read_dir(self.0.path()).unwrap().count() == 1
    }
}

fn rhapsody(file: &Path, line: &str) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_rhapsody"));
    command.arg("-f").arg(file).args(line.split_whitespace()).stdin(Stdio::null());
    command.env("RHAPSODY_AGENTS_DIR", Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/agents"));
    command
}

const CHANGE: &str = "resource meta a priority=1";

fn stderr_of(output: &Output) -> String {
    String::from_utf8_lossy(&output.stderr).into_owned()
}

/// Asserts exit code 1, and an error that contains `why`.
fn assert_refused(output: &Output, why: &str) {
    let message = stderr_of(output);
    assert_eq!(output.status.code(), Some(1), "{message}");
    assert!(message.starts_with("Error: ") && message.contains(why), "{message}");
    assert!(!message.contains("panicked"), "{message}");
}

/// Runs a command line as an unprivileged user, who may have no access to the checkout.
fn as_nobody(program: &PublicCopy, file: &Path, line: &str) -> Output {
    let mut command = Command::new(program.path());
    command.arg("-f").arg(file).args(line.split_whitespace()).stdin(Stdio::null());
    command.current_dir("/").env("RHAPSODY_AGENTS_DIR", program.path().with_file_name("no-agents"));
    if is_root() {
        command.uid(65534).gid(65534);
    }
    command.output().unwrap()
}

fn is_root() -> bool {
    fs::metadata("/proc/self").is_ok_and(|me| std::os::unix::fs::MetadataExt::uid(&me) == 0)
}

#[test]
fn closed_and_full_streams_cause_no_panic() {
    let dir = TestDir::new();
    for (shell, code) in [
        ("resource config <&-", 0),
        ("resource config >&-", 0),
        ("batch <&-", 0),
        ("resource config >/dev/full", 1),
        ("resource nonsense 2>/dev/full", 1),
        ("resource nonsense 2>&-", 1),
        ("resource config | true", 0),
        ("resource delete ghost 2>&1 | true", 0),
    ] {
        let line = format!("'{}' -f '{}' {shell}", env!("CARGO_BIN_EXE_rhapsody"), dir.file().display());
        let output = Command::new("sh").arg("-c").arg(&line).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{shell}: {output:?}");
        assert!(!stderr_of(&output).contains("panicked"), "{shell}: {output:?}");
    }
    let (reader, writer) = std::os::unix::net::UnixStream::pair().unwrap();
    drop(reader);
    let output = rhapsody(&dir.file(), CHANGE).stdout(std::os::fd::OwnedFd::from(writer)).output().unwrap();
    assert!(output.status.success() && dir.text() != CIB, "{output:?}");
}

#[test]
fn a_tool_fails_if_its_output_is_lost_but_not_for_a_closed_pipe() {
    let dir = TestDir::new();
    for line in ["tools cibadmin -Q", "crm configure show", "tools crm_mon -1"] {
        let run = |stdout: Stdio| {
            let mut command = Command::new(env!("CARGO_BIN_EXE_rhapsody"));
            command.args(line.split(' ')).env("CIB_file", dir.file()).stdout(stdout).output().unwrap()
        };
        let full = fs::File::options().write(true).open("/dev/full").unwrap();
        assert_refused(&run(full.into()), "unable to write the output");
        assert!(run(std::io::pipe().unwrap().1.into()).status.success(), "{line}");
    }
}

#[test]
fn missing_permissions_are_reported() {
    let dir = TestDir::new();
    let (file, mode) = (dir.file(), |mode| fs::Permissions::from_mode(mode));
    let program = PublicCopy::of(Path::new(env!("CARGO_BIN_EXE_rhapsody")));
    fs::set_permissions(&file, mode(0o000)).unwrap();
    assert_refused(&as_nobody(&program, &file, "resource config"), "Permission denied");
    fs::set_permissions(&file, mode(0o444)).unwrap();
    fs::set_permissions(dir.0.path(), mode(0o555)).unwrap();
    let output = as_nobody(&program, &file, CHANGE);
    assert_refused(&output, "Permission denied");
    assert!(dir.text() == CIB && dir.has_no_other_files());
    // The file is writable but its directory is not, so it is overwritten in place.
    fs::set_permissions(&file, mode(0o666)).unwrap();
    let output = as_nobody(&program, &file, CHANGE);
    // Without root, a read-only directory could not be removed.
    fs::set_permissions(dir.0.path(), mode(0o755)).unwrap();
    assert!(output.status.success(), "{output:?}");
    assert!(dir.text() != CIB && dir.has_no_other_files());
}

#[test]
#[ignore = "needs root: make test-system"]
fn the_owner_of_the_file_is_preserved() {
    if !is_root() {
        rhapsody_test_support::missing("a file of somebody else needs root");
        return;
    }
    let dir = TestDir::new();
    std::os::unix::fs::chown(dir.file(), Some(65534), Some(65534)).unwrap();
    assert!(rhapsody(&dir.file(), CHANGE).status().unwrap().success());
    let owner = fs::metadata(dir.file()).unwrap();
    assert_eq!(std::os::unix::fs::MetadataExt::uid(&owner), 65534);
}

#[test]
fn directories_devices_and_binary_input_are_refused() {
    let dir = TestDir::new();
    for line in ["resource config", CHANGE] {
        assert_refused(&rhapsody(dir.0.path(), line).output().unwrap(), "directory");
        assert_refused(&rhapsody(Path::new("/dev/zero"), line).output().unwrap(), "it is no text");
        assert_refused(&rhapsody(Path::new("/dev/null"), line).output().unwrap(), "no element at all");
    }
    fs::write(dir.file(), b"<cib><configuration>\xff</configuration></cib>").unwrap();
    assert_refused(&rhapsody(&dir.file(), CHANGE).output().unwrap(), "it is not UTF-8");
    let word = std::os::unix::ffi::OsStringExt::from_vec(b"a\xff".to_vec());
    let word: std::ffi::OsString = word;
    let output = rhapsody(&dir.file(), "resource meta").arg(word).output().unwrap();
    assert_refused(&output, "is not UTF-8");
}

#[test]
fn a_full_disk_leaves_the_file_unchanged() {
    let dir = TestDir::new();
    let long = format!("resource meta a x={}", "y".repeat(8000));
    // A file size limit fails in the middle of a write, as a full disk does.
    for in_place in [false, true] {
        if in_place {
            fs::hard_link(dir.file(), dir.0.path().join("second-name")).unwrap();
        }
        let line = format!(
            "trap '' XFSZ; ulimit -f 8; exec '{}' -f '{}' {long}",
            env!("CARGO_BIN_EXE_rhapsody"),
            dir.file().display()
        );
        let output = Command::new("sh").arg("-c").arg(&line).output().unwrap();
        assert_refused(&output, "unable to write the CIB file");
        assert!(dir.text() == CIB && (in_place || dir.has_no_other_files()), "in place: {in_place}");
    }
}

#[test]
fn links_are_followed_and_kept() {
    let dir = TestDir::new();
    let elsewhere = TestDir::new();
    fs::remove_file(dir.file()).unwrap();
    std::os::unix::fs::symlink(elsewhere.file(), dir.file()).unwrap();
    assert!(rhapsody(&dir.file(), CHANGE).status().unwrap().success());
    assert!(fs::symlink_metadata(dir.file()).unwrap().is_symlink());
    assert!(
        elsewhere.text().contains("name=\"priority\"")
            && elsewhere.has_no_other_files()
            && dir.has_no_other_files()
    );
    fs::remove_file(dir.file()).unwrap();
    std::os::unix::fs::symlink("cib.xml", dir.file()).unwrap();
    assert_refused(&rhapsody(&dir.file(), CHANGE).output().unwrap(), "symbolic links");
}

#[test]
fn many_writers_of_one_file_lose_nothing() {
    let dir = TestDir::new();
    let writers: Vec<_> = (0..8)
        .map(|n| rhapsody(&dir.file(), &format!("resource create r{n} systemd:daemon")).spawn().unwrap())
        .collect();
    for mut writer in writers {
        assert!(writer.wait().unwrap().success());
    }
    for n in 0..8 {
        assert!(dir.text().contains(&format!("id=\"r{n}\"")), "r{n} is lost:\n{}", dir.text());
    }
    assert!(dir.has_no_other_files());
}

#[test]
fn a_change_leaves_the_rest_of_the_file_untouched() {
    let dir = TestDir::new();
    assert!(
        rhapsody(&dir.file(), "resource create b systemd:daemon --no-default-ops")
            .status()
            .unwrap()
            .success()
    );
    let new = r#"
      <primitive id="b" class="systemd" type="daemon">
        <operations>
          <op name="monitor" interval="60s" timeout="100s" id="b-monitor-interval-60s"/>
        </operations>
      </primitive>
    </resources>"#;
    let root = CIB.lines().nth(1).unwrap();
    let raised = root.replace("epoch=\"1\"", "epoch=\"2\"");
    assert_eq!(dir.text(), CIB.replace("\n    </resources>", new).replace(root, &raised));
}
