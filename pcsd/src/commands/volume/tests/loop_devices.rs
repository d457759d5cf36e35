//! The examination of real block devices, which are loop devices of the test. The suite `machines` has those that need a
//! kernel with RAID or the device mapper.

use crate::commands::volume::{disks, examination};
use rhapsody_cib::Cib;
use rhapsody_host::{Paths, files};
use rhapsody_inspect::drbd::config::Config;
use rhapsody_procedures::volume::{
    Examination, Facts, Record, Reply, Setting, Signature, Site, Stamp, Step, plan_creation,
};
use rhapsody_procedures::{Done, Stop};
use rhapsody_reports::Report;
use std::process::{Command, Stdio};
use std::sync::Mutex;

/// Two nodes that share a root directory.
struct Bench {
    root: tempfile::TempDir,
    paths: Paths,
    cib: Cib,
    drbd: Config,
    devices: Vec<String>,
    errors: Mutex<Vec<String>>,
}

impl Bench {
    fn new() -> Option<Bench> {
        if !rhapsody_test_support::has_namespaces() {
            return None;
        }
        if !std::path::Path::new("/dev/loop-control").exists() {
            rhapsody_test_support::skipped("the kernel has no loop devices");
            return None;
        }
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        std::fs::create_dir_all(paths.at("/dev/disk/by-id")).unwrap();
        let (cib, drbd) = (Cib::empty(), Config::default());
        let mut bench = Bench { root, paths, cib, drbd, devices: Vec::new(), errors: Mutex::default() };
        bench.add("blank", 40, "");
        Some(bench)
    }

    /// In the script, `$d` is the newest device.
    fn shell(&self, script: &str) -> String {
        let mut command = Command::new("sh");
        command
            .args(["-ec", script])
            .current_dir(self.root.path())
            .env("d", self.devices.last().map_or("", String::as_str));
        let output = command.output().unwrap();
        assert!(output.status.success(), "{script}: {}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8(output.stdout).unwrap().trim().to_owned()
    }

    fn add(&mut self, name: &str, mib: u32, script: &str) -> String {
        self.devices.push(self.shell(&format!("truncate -s {mib}M {name}; losetup --find --show {name}")));
        self.shell(&format!("ln -s $d dev/disk/by-id/{name}\n{script}"));
        format!("/dev/disk/by-id/{name}")
    }

    fn drop_last(&mut self) {
        self.shell("losetup --detach $d");
        self.devices.pop();
    }

    /// Those of the plan for a volume on this disk and the blank one.
    async fn warnings(&self, path: &str, accept: &[&str]) -> Done<Vec<String>> {
        let mut request = super::request([path, "/dev/disk/by-id/blank"]);
        request.accept = accept.iter().map(|word| (*word).to_owned()).collect();
        let addresses = ["192.0.2.1", "192.0.2.2"].map(|address| address.parse().unwrap());
        let setting = Setting::new(addresses, false, Vec::new(), "u".into(), "s".into());
        Ok(plan_creation(self, &request, &setting).await?.plan.warnings)
    }

    /// The reasons against a volume on this disk and the blank one. The disk must not change.
    async fn objections(&self, path: &str) -> String {
        let contents = || std::fs::read(self.paths.at(path)).unwrap_or_default();
        let before = contents();
        let is_refused = self.warnings(path, &[]).await.is_err();
        let errors = std::mem::take(&mut *self.errors.lock().unwrap()).join("\n");
        assert!(is_refused != errors.is_empty() && contents() == before, "{path}: {errors}");
        errors
    }

    async fn assert_refused(&self, path: &str, reason: &str) {
        let errors = self.objections(path).await;
        assert!(errors.contains(reason), "{path} is not refused with '{reason}': {errors}");
    }
}

impl Drop for Bench {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg(self.paths.at("/mnt")).output();
        let _ = Command::new("losetup").arg("--detach").args(&self.devices).output();
    }
}

impl Site for Bench {
    async fn cib(&self) -> Done<Cib> {
        Ok(self.cib.clone())
    }

    async fn apply(&self, _: &Cib, _: Cib, _: bool) -> Done<bool> {
        Err(Stop)
    }

    fn nodes(&self) -> Vec<String> {
        Vec::new()
    }

    async fn record_on(&self, _: &str, _: &str) -> Reply<Option<Record>> {
        Ok(None)
    }

    async fn examine(&self, node: &str, question: &Examination) -> Reply<Facts> {
        // Both nodes are this machine, and cannot open one disk at once.
        static OPENING: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
        let _opening = OPENING.lock().await;
        let mentions = examination::mentions(&self.paths, &self.cib, &self.drbd, &question.name)?;
        let mount = examination::check_mount_point(&self.paths, question.mount.as_ref().unwrap());
        let disk = disks::open(&self.paths, &question.disk, mentions).await.map(|(disk, _)| disk);
        Ok(Facts::new(disk, Ok(8), mount.err().filter(|_| node == "n1").into_iter().collect()))
    }

    async fn take_step(&self, _: &str, step: &Step) -> Reply {
        assert!(matches!(step, Step::Try(_)));
        Ok(())
    }

    fn has_lock(&self) -> bool {
        false
    }

    fn is_cancelled(&self) -> bool {
        false
    }

    fn report(&self, report: Report) {
        self.errors.lock().unwrap().push(report.message.message);
    }

    fn show(&self, _: String) {}

    fn now(&self) -> i64 {
        0
    }
}

#[tokio::test]
#[ignore = "needs root, drbd-utils and xfsprogs: make test-system"]
async fn a_disk_with_contents_is_refused_until_it_is_erased_as_advised() {
    let Some(mut bench) = Bench::new() else { return };
    if Command::new("sh")
        .args(["-c", "command -v drbdmeta && command -v mkfs.xfs"])
        .output()
        .is_ok_and(|it| !it.status.success())
    {
        return rhapsody_test_support::missing("needs drbd-utils and xfsprogs");
    }
    let write =
        |bytes: &str, offset: u32| format!("printf '{bytes}' | dd of=$d bs=1 seek={offset} conv=fsync\n");
    let rows = [
        ("ext4", "mkfs.ext4 -q $d".to_owned(), "signature (ext4)"),
        ("xfs", "truncate -s 320M xfs; mkfs.xfs -q xfs; truncate -s 40M xfs".to_owned(), "signature (xfs)"),
        ("swap", "mkswap $d".to_owned(), "signature (swap)"),
        ("drbd8", "drbdmeta 200 v08 $d internal create-md".to_owned(), "signature (drbd)"),
        ("drbd9", "drbdmeta 200 v09 $d internal create-md 1".to_owned(), "signature (drbd)"),
        ("table", write("\\125\\252", 510), "signature (dos)"),
        ("sbd", write("SBD_SBD_", 0), "signature (sbd)"),
        ("start", write("x", (1 << 20) - 1), "data in its first MiB"),
        ("end", write("x", 39 << 20), "data in its last MiB"),
    ];
    for (name, script, reason) in rows {
        let path = bench.add(name, 40, &script);
        let errors = bench.objections(&path).await;
        assert!(errors.contains(reason) && errors.lines().count() == 1, "{name}: {errors}");
        bench.shell(&errors.split('\'').nth(1).unwrap().replace(&path, "$d"));
        assert_eq!(bench.objections(&path).await, "", "{name}");
        bench.drop_last();
    }
}

#[tokio::test]
#[ignore = "needs root: make test-system"]
async fn a_disk_in_use_or_unfit_is_refused() {
    let Some(mut bench) = Bench::new() else { return };
    let path = bench.add("small", 16, "");
    bench.assert_refused(&path, "is too small").await;
    bench.assert_refused("/dev/disk/by-id/blank", "see the same disk").await;
    bench.assert_refused("/dev/disk/by-id/absent", "cannot read").await;
    bench.assert_refused("/small", "is not a block device").await;

    let path = bench.add("open", 40, "cp -a $d dev/sdb");
    bench.assert_refused("/dev/sdb", "after a boot; use /dev/disk/by-id/open").await;
    let device = std::fs::File::open(bench.paths.at(&path)).unwrap();
    let mut opener = Command::new("cat").stdin(Stdio::piped()).stdout(device).spawn().unwrap();
    bench.assert_refused(&path, &format!("is open in the process {} (cat)", opener.id())).await;
    drop(opener.stdin.take());
    opener.wait().unwrap();
    bench.devices.push(bench.shell("losetup --find --show $d"));
    bench.assert_refused(&path, "is held by loop").await;
    bench.drop_last();

    let path = bench.add("mounted", 40, "mkfs.ext4 -q $d; mkdir mnt; mount -o ro $d mnt");
    let errors = bench.objections(&path).await;
    assert!(errors.contains("is mounted on") && !errors.contains("wipefs"), "{errors}");
}

#[tokio::test]
#[ignore = "needs root: make test-system"]
async fn a_blank_disk_that_a_configuration_names_is_refused() {
    let Some(mut bench) = Bench::new() else { return };
    let path = bench.add(
        "named",
        40,
        "mkdir dev/disk/by-partuuid; ln -s $d dev/disk/by-partuuid/07; ln -s $d dev/alias",
    );
    let rows = [
        ("/etc/fstab", "PARTUUID=\"07\" /x ext4 noauto", "named in /etc/fstab"),
        ("/etc/fstab", "server:/x /srv/data/ nfs noauto", "mounts something on /srv/data"),
        ("/etc/crypttab", "swap /dev/alias /dev/urandom swap", "named in /etc/crypttab"),
        ("/etc/default/sbd", "SBD_DEVICE=\"/dev/x;/dev/alias\"\n", "settings of sbd"),
        ("/srv/data/.hidden", "", "/srv/data has files"),
    ];
    for (file, text, reason) in rows {
        files::write_whole(&bench.paths.at(file), text.as_bytes(), 0o644).unwrap();
        bench.assert_refused(&path, reason).await;
        files::remove(&bench.paths.at(file)).unwrap();
    }
    assert_eq!(bench.objections(&path).await, "");

    let other = "resource old { floating 192.0.2.1:7000 { device /dev/drbd1; disk /dev/alias; } }";
    bench.drbd = Config::parse(other).unwrap();
    bench.assert_refused(&path, "named by DRBD's resource old").await;
    let resources = "<resources><primitive id='scsi' class='stonith' type='fence_scsi'><instance_attributes id='a'>\
                     <nvpair id='b' name='devices' value='/dev/x,/dev/alias'/></instance_attributes></primitive></resources>";
    bench.cib = Cib::parse(&Cib::empty().to_xml().replace("<resources/>", resources)).unwrap();
    bench.assert_refused(&path, "named by the resource scsi").await;
}

#[tokio::test]
#[ignore = "needs root: make test-system"]
async fn a_claim_is_exclusive_and_its_mark_is_read_back() {
    let Some(mut bench) = Bench::new() else { return };
    let path = bench.add("marked", 40, "");
    let open = async || disks::open(&bench.paths, &path, Vec::new()).await.unwrap();
    let claim = open().await.1.unwrap();
    assert!(open().await.1.is_none());
    disks::mark(claim, Stamp::of("seed")).await.unwrap();
    let disk = open().await.0;
    assert_eq!((disk.mark, disk.is_start_zero), (Some(Stamp::of("seed")), true));
    bench.assert_refused(&path, "has the mark of another creation").await;
}

#[tokio::test]
#[ignore = "needs root: make test-system"]
async fn a_doubt_about_the_disks_is_told_and_can_be_accepted() {
    let Some(mut bench) = Bench::new() else { return };
    let raw = bench.add("raw", 40, "yes | dd of=$d bs=1M seek=1 count=19 iflag=fullblock conv=fsync");
    assert!(
        bench.warnings(&raw, &[]).await.unwrap()[0]
            .contains("on n1 has no signature, but 50% of the samples")
    );
    let large = bench.add("large", 40, "losetup --sector-size 4096 $d");
    for (path, doubt, other) in [
        (&*large, "unequal-sectors", "equal-serials"),
        ("/dev/disk/by-id/blank", "equal-serials", "unequal-sectors"),
    ] {
        bench.assert_refused(path, &format!("add accept={doubt}")).await;
        assert_eq!(bench.warnings(path, &[doubt]).await.unwrap().len(), 1);
        assert!(bench.warnings(path, &[other]).await.is_err());
    }
}

#[tokio::test]
#[ignore = "needs root and drbd-utils: make test-system"]
async fn the_stamp_is_read_on_a_disk_of_any_size() {
    let Some(mut bench) = Bench::new() else { return };
    if Command::new("drbdmeta").output().is_err() {
        return rhapsody_test_support::missing("needs drbd-utils");
    }
    for (format, peers, cut) in [("v08", "", 0), ("v08", "", 33), ("v09", "1", 0), ("v09", "1", 33)] {
        let name = format!("{format}-{cut}");
        let script = format!(
            "truncate -s -{} {name}; losetup --set-capacity $d
            drbdmeta 200 {format} $d internal create-md {peers}
            drbdmeta 200 {format} $d internal write-dev-uuid 8000000000000012",
            cut * 512
        );
        let path = bench.add(&name, 40, &script);
        let (disk, _) = disks::open(&bench.paths, &path, Vec::new()).await.unwrap();
        assert_eq!(disk.signatures, [Signature::new("drbd", "8000000000000012")], "{name}");
        bench.drop_last();
    }
}

#[tokio::test]
#[ignore = "needs root: make test-system"]
async fn no_advice_erases_a_disk_that_a_file_of_drbd_names() {
    let Some(mut bench) = Bench::new() else { return };
    let path = bench.add("old", 40, "mkfs.ext4 -q $d; ln -s $d dev/alias");
    // The first has the name of the new volume, DRBD does not read the second, and does not accept the third.
    let rows = [
        ("/etc/drbd.d/data.res", "resource data { on n1 { disk /dev/disk/by-id/old; } }"),
        ("/etc/drbd.d/old.res.off", "resource old { on n1 { disk \"/dev/alias\"; } }"),
        ("/etc/drbd.conf", "resource old { on n1 { disk /dev/alias"),
    ];
    for (file, text) in rows {
        files::write_whole(&bench.paths.at(file), text.as_bytes(), 0o644).unwrap();
        let errors = bench.objections(&path).await;
        assert!(errors.contains("a file of DRBD names") && !errors.contains("wipefs"), "{file}: {errors}");
        files::remove(&bench.paths.at(file)).unwrap();
    }
    bench.assert_refused(&path, "wipefs").await;
}

#[tokio::test]
#[ignore = "needs root and drbd-utils: make test-system"]
async fn the_generations_of_each_version_are_read_without_a_write() {
    use crate::commands::volume::adopt::{Place, read_metadata};
    let Some(mut bench) = Bench::new() else { return };
    if Command::new("drbdmeta").output().is_err() {
        return rhapsody_test_support::missing("needs drbd-utils");
    }
    let line = "39BEA07DB4E4DCC1:E39175E01455AF9F:99171217FC1BC28B:0000000000000004:1:1";
    for (version, peers, peer) in [(8, "", ""), (9, "1", "--node-id=1")] {
        let meta = format!("drbdmeta --force - v0{version} $d internal");
        let disk = bench.add(&format!("drbd{version}"), 40, &format!("{meta} create-md {peers}"));
        let read =
            async || read_metadata(&bench.paths, Place { disk: disk.clone(), version, peer_id: 1 }).await;
        assert!(read().await.is_ok_and(|new| new.generations.is_empty() && !new.is_whole));
        bench.shell(&format!("{meta} set-gi {line} {peer}"));
        let before = std::fs::read(bench.paths.at(&disk)).unwrap();
        let used = read().await.unwrap();
        assert!(
            used.is_whole
                && used.generations == rhapsody_inspect::drbd::state::Generations::parse(line).unwrap()
        );
        assert!(std::fs::read(bench.paths.at(&disk)).unwrap() == before);
    }
    let blank = Place { disk: "/dev/disk/by-id/blank".to_owned(), version: 8, peer_id: 1 };
    assert!(read_metadata(&bench.paths, blank).await.is_err());
}
