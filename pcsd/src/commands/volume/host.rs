//! This node's disks, files and programs, for the steps of `rhapsody_procedures::volume`.

use super::{IO_TIMEOUT, disks, examination, meeting, records};
use crate::app::App;
use rhapsody_host::files;
use rhapsody_inspect::drbd;
use rhapsody_procedures::volume::{Disk, Host, Record, Reply, Stage, Stamp, Target, path_of_file};
use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tokio::process::Command;

/// For the programs whose work grows with the disk.
pub const FORMAT_TIMEOUT: Duration = Duration::from_secs(300);
/// udev keeps a new file system open for a moment, and DRBD does not go down meanwhile.
const DOWN_ATTEMPTS: u32 = 20;
const DOWN_PAUSE: Duration = Duration::from_millis(500);

pub struct ThisHost {
    pub app: Arc<App>,
    pub node: String,
}

async fn run(program: &str, arguments: &[&str], timeout: Duration) -> Reply {
    drbd::run(Command::new(program).args(arguments), "", timeout).await.map(drop)
}

/// It is never forced. So it refuses a disk that has metadata, or anything at its start.
async fn drbdmeta(target: &Target, words: &[&str]) -> Reply {
    let (minor, format) = (target.minor.to_string(), format!("v{:02}", target.version));
    run("drbdmeta", &[&[&minor, &format, &target.disk.path, "internal"], words].concat(), FORMAT_TIMEOUT)
        .await
}

impl ThisHost {
    fn path(&self, name: &str) -> PathBuf {
        self.app.paths.at(&path_of_file(name))
    }

    /// Fails unless DRBD has found the resource. Its main file may not include that directory.
    async fn require_known(&self, name: &str) -> Reply {
        let is_known = drbd::config(&self.app.paths, None).await?.resources.contains_key(name);
        if is_known { Ok(()) } else { Err(format!("/etc/drbd.conf does not include {}", path_of_file(name))) }
    }

    /// Writes a volume's file if it is still `old`, and goes back to that if DRBD does not accept it.
    pub async fn change_file(&self, name: &str, old: Option<&str>, new: &str) -> Reply {
        let Some(old) = old else {
            self.test_file(name, new).await?;
            return self.install_file(name, new).await;
        };
        if self.file(name).await?.as_deref() != Some(old) {
            return Err(format!("{} has changed since it was read", path_of_file(name)));
        }
        let write = |text: &str| {
            files::write_whole(&self.path(name), text.as_bytes(), 0o600)
                .map_err(|error| format!("cannot write {}: {error}", path_of_file(name)))
        };
        write(new)?;
        self.require_known(name).await.or_else(|reason| write(old).and(Err(reason)))
    }

    /// Gives DRBD its disk back, if it runs without one.
    pub async fn attach(&self, name: &str) -> Reply {
        if drbd::state(name).await?.is_none_or(|state| state.disk() != drbd::state::DISKLESS) {
            return Ok(());
        }
        drbd::run(drbd::drbdadm(&self.app.paths, None).args(["attach", name]), "", FORMAT_TIMEOUT)
            .await
            .map(drop)
    }
}

impl Host for ThisHost {
    type Claim = File;

    fn node(&self) -> &str {
        &self.node
    }

    async fn record(&self, name: &str) -> Reply<Option<Record>> {
        Ok(records::load(&self.app.paths)?.remove(name))
    }

    async fn store_record(&self, name: &str, record: Option<&Record>) -> Reply {
        records::store(&self.app.paths, name, record)
    }

    async fn file(&self, name: &str) -> Reply<Option<String>> {
        let failed = |reason: String| format!("cannot read {}: {reason}", path_of_file(name));
        let bytes = files::read_optional(&self.path(name)).map_err(|error| failed(error.to_string()))?;
        bytes.map(String::from_utf8).transpose().map_err(|error| failed(error.to_string()))
    }

    async fn test_file(&self, name: &str, text: &str) -> Reply {
        let mut command = drbd::drbdadm(&self.app.paths, None);
        command.args(["--config-to-test", "/dev/stdin", "dump", name]);
        let tested = drbd::run(&mut command, text, drbd::READ_TIMEOUT).await;
        tested.map(drop).map_err(|reason| format!("DRBD does not accept the new file: {reason}"))
    }

    async fn install_file(&self, name: &str, text: &str) -> Reply {
        // A link, unlike a rename, replaces nothing. DRBD does not read the staged file, whose name has another ending.
        let path = self.path(name);
        let staged = path.with_file_name(format!(".{name}.staged"));
        let linked = files::write_whole(&staged, text.as_bytes(), 0o600)
            .and_then(|()| std::fs::hard_link(&staged, &path));
        let installed = linked.and(files::remove(&staged));
        installed.map_err(|error| format!("cannot write {}: {error}", path_of_file(name)))?;
        match self.require_known(name).await {
            Err(reason) => self.remove_file(name).await.and(Err(reason)),
            known => known,
        }
    }

    async fn remove_file(&self, name: &str) -> Reply {
        files::remove(&self.path(name))
            .map(drop)
            .map_err(|error| format!("cannot remove {}: {error}", path_of_file(name)))
    }

    async fn meet(&self, record: &Record) -> Reply {
        let [first, second] = &record.members;
        let (own, other) = if first.disk.node == self.node { (first, second) } else { (second, first) };
        meeting::meet(own.address, other.address, &record.uuid, meeting::TIMEOUT).await
    }

    async fn set_up(&self, mount: Option<&str>) -> Reply {
        if !drbd::is_loaded(&self.app.paths) {
            run("modprobe", &["drbd"], IO_TIMEOUT).await?;
        }
        let Some(mount) = mount else { return Ok(()) };
        files::public_folder(&self.app.paths.at(mount))
            .map_err(|error| format!("cannot create {mount}: {error}"))
    }

    async fn open(&self, path: &str, name: &str) -> Reply<(Disk, Option<File>)> {
        let paths = &self.app.paths;
        let (cib, config) = (examination::cib(&self.app).await?, drbd::config(paths, None).await?);
        disks::open(paths, path, examination::mentions(paths, &cib, &config, name)?).await
    }

    async fn mark(&self, claim: File, stamp: Stamp) -> Reply {
        disks::mark(claim, stamp).await
    }

    async fn create_metadata(&self, target: &Target) -> Reply {
        // Version 9 takes the number of peers.
        drbdmeta(target, if target.version < 9 { &["create-md"] } else { &["create-md", "1"] }).await
    }

    async fn stamp(&self, target: &Target, stage: Stage) -> Reply {
        drbdmeta(target, &["write-dev-uuid", &format!("{:016X}", target.stamp.at(stage))]).await
    }

    async fn is_up(&self, name: &str) -> Reply<bool> {
        drbd::is_up(&self.app.paths, name).await
    }

    async fn promote_alone(&self, record: &Record) -> Reply {
        let target = record.target(&self.node).ok_or("this node has no disk of the volume")?;
        let (name, minor, disk) = (record.name(), &*record.minor.to_string(), &*target.disk.path);
        // In version 9, the source has the node id 0, and the role belongs to the resource.
        let (creation, promoted): (&[&str], _) = if record.version < 9 {
            (&["new-resource", name], minor)
        } else {
            (&["new-resource", name, "0", "--auto-promote=no"], name)
        };
        run("drbdsetup", creation, IO_TIMEOUT).await?;
        run("drbdsetup", &["new-minor", name, minor, "0"], IO_TIMEOUT).await?;
        drbdmeta(&target, &["apply-al"]).await?;
        run("drbdsetup", &["attach", minor, disk, disk, "internal"], FORMAT_TIMEOUT).await?;
        run("drbdsetup", &["primary", promoted, "--force=yes"], FORMAT_TIMEOUT).await
    }

    async fn make_filesystem(&self, record: &Record) -> Reply {
        // Discards can take hours. `-f` overwrites what an interrupted attempt has left.
        let (device, uuid) = (&*record.device(), &*record.uuid);
        let xfs_uuid = format!("uuid={uuid}");
        let (program, mut arguments, large_blocks) = match record.fstype() {
            "xfs" => ("mkfs.xfs", vec!["-q", "-f", "-K", "-m", &xfs_uuid], ["-s", "size=4096"]),
            _ => ("mkfs.ext4", vec!["-q", "-E", "nodiscard", "-U", uuid], ["-b", "4096"]),
        };
        if record.needs_large_blocks() {
            arguments.extend(large_blocks);
        }
        arguments.push(device);
        run(program, &arguments, FORMAT_TIMEOUT).await
    }

    async fn take_down(&self, name: &str) -> Reply {
        for _ in 1..DOWN_ATTEMPTS {
            let mut command = Command::new("drbdsetup");
            let output = drbd::output(command.args(["down", name]), "", IO_TIMEOUT).await;
            if output?.success().is_ok() {
                return Ok(());
            }
            tokio::time::sleep(DOWN_PAUSE).await;
        }
        run("drbdsetup", &["down", name], IO_TIMEOUT).await
    }
}
