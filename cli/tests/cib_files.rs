//! Tests that all commands and tools treat two kinds of CIB files alike: the core's own copy, and compressed ones.

use rhapsody_host::{Paths, cib_copy, text_file};
use std::fs;
use std::io::Read;
use std::path::Path;
use std::process::Command;

const CIB: &str = r#"<cib admin_epoch="0" epoch="3" num_updates="0" validate-with="pacemaker-3.9"><configuration><crm_config>
<cluster_property_set id="cib-bootstrap-options"><nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="false"/>
</cluster_property_set></crm_config><nodes><node id="1" uname="n1"/></nodes><resources/><constraints/></configuration><status/></cib>"#;

const CHANGES: [&str; 9] = [
    "-f file --force property set maintenance-mode=true",
    "-f file --force node utilization n1 cpu=1",
    "tools crm_attribute --force -n maintenance-mode -v true",
    "tools crm_standby --force -N n1 -v on",
    "tools cibadmin --force --delete --xpath //nvpair",
    "crm --force configure property maintenance-mode=true",
    "crm --force configure save file",
    "crm --force node standby n1",
    "crm --force -c ./file node attribute n1 set rack 1",
];

/// Runs a command on `root/file`. Returns whether it succeeds, and its standard error.
fn run(root: &Path, line: &str) -> (bool, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_rhapsody"));
    command.args(line.split_whitespace()).current_dir(root).env("CIB_file", "file");
    let output = command.env("RHAPSODY_ROOT", root).env("HOME", root).output().unwrap();
    (output.status.success(), String::from_utf8(output.stderr).unwrap())
}

#[test]
fn our_copy_is_changed_only_by_force() {
    let temp = tempfile::tempdir().unwrap();
    let (root, paths) = (temp.path(), Paths::below(temp.path()));
    std::os::unix::fs::symlink(cib_copy::path(&paths), root.join("file")).unwrap();
    let is_unchanged = || cib_copy::read(&paths).unwrap().unwrap() == cib_copy::render(CIB);
    for forced in CHANGES {
        let plain = forced.replace("--force", "");
        cib_copy::write(&paths, CIB).unwrap();
        let (is_ok, error) = run(root, &plain);
        assert!(!is_ok && error.contains("config restore") && is_unchanged(), "{plain}: {error}");
        let (is_ok, warning) = run(root, forced);
        assert!(is_ok && warning.contains("will not use") && !is_unchanged(), "{forced}: {warning}");

        // This one is prepared for a new node.
        fs::write(cib_copy::path(&paths), CIB).unwrap();
        let (is_ok, warning) = run(root, &plain);
        assert!(is_ok && !warning.contains("will not use"), "{plain}: {warning}");
    }
    cib_copy::write(&paths, CIB).unwrap();
    for line in [
        "-f file property set stonith-enabled=false",
        "-f file cluster cib-push file",
        "-f file cluster cib-push file --config",
        "tools crm_attribute -n stonith-enabled -v false",
        "tools cibadmin --replace --xml-file file",
        "crm configure property stonith-enabled=false",
    ] {
        let (is_ok, error) = run(root, line);
        assert!(is_ok && is_unchanged(), "{line}: {error}");
    }
}

#[test]
fn a_compressed_file_is_read_by_all_and_stays_compressed() {
    let temp = tempfile::tempdir().unwrap();
    let (file, mut packed) = (temp.path().join("file"), Vec::new());
    bzip2::read::BzEncoder::new(CIB.as_bytes(), bzip2::Compression::fast()).read_to_end(&mut packed).unwrap();
    let reads = [
        "-f file resource status",
        "-f file config checkpoint diff live ./file",
        "tools crm_verify -x file",
        "tools crm_mon -1 -x file",
        "tools crm_diff -o file -n file",
        "tools cibadmin --query",
        "crm configure show",
    ];
    for line in reads.into_iter().chain(CHANGES) {
        let plain = line.replace("--force", "");
        fs::write(&file, &packed).unwrap();
        let (is_ok, error) = run(temp.path(), &plain);
        assert!(is_ok && fs::read(&file).unwrap().starts_with(b"BZh"), "{plain}: {error}");
        assert_eq!(text_file::read(&file).unwrap() == CIB, reads.contains(&line), "{plain}");
        fs::write(&file, &packed[..100]).unwrap();
        let (is_ok, error) = run(temp.path(), &plain);
        assert!(!is_ok && error.contains("decompression failed"), "{plain}: {error}");
    }
}
