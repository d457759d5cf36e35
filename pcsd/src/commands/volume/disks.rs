//! Reads a block device: what is on it, and who uses it.

use super::blocking;
use rhapsody_host::Paths;
use rhapsody_inspect::drbd;
use rhapsody_procedures::volume::{Disk, MARK_OFFSET, Reply, Signature, Stamp};
use rustix::fs::{Advice, major, minor};
use std::fs::{self, File, OpenOptions};
use std::io::{ErrorKind, Seek, SeekFrom};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, FileTypeExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::process::Command;

const MIB: u64 = 1 << 20;
const MARK_PREFIX: &str = "rhapsody volume ";
const MARK_BYTES: usize = 4096;
/// How many places between the ends of a disk are read, and how much of each.
const SAMPLES: u64 = 32;
const SAMPLE_BYTES: usize = 64 << 10;
const SBD_MAGIC: &[u8] = b"SBD_SBD_";
const XFS_MAGIC: &[u8] = b"XFSB";
/// mkfs.xfs writes its superblock first, and clears the byte at this offset last.
const XFS_IN_PROGRESS: usize = 126;
const DRBD_MAJOR: u32 = 147;
/// udev opens a disk briefly after each write. So a use counts only if it is still there after these pauses.
const USE_PAUSES: [Duration; 4] = [Duration::from_millis(250); 4];
/// The directories with names that survive a boot, the best first.
const STABLE_NAMES: [&str; 4] =
    ["/dev/mapper", "/dev/disk/by-id", "/dev/disk/by-partuuid", "/dev/disk/by-path"];

/// A path that some configuration names, and a phrase for that place, such as "in /etc/fstab".
pub type Mention = (String, String);

/// A block device, by the kernel's number.
struct Device {
    number: u64,
    sysfs: PathBuf,
}

/// Reads the disk. If nothing else has it, it stays open exclusively.
pub async fn open(paths: &Paths, path: &str, mentions: Vec<Mention>) -> Reply<(Disk, Option<File>)> {
    let (paths, name) = (paths.clone(), path.to_owned());
    let (mut disk, file, [start, end]) = blocking(path, move || read(&paths, &name, &mentions)).await?;
    // This is the device that is open, whatever has become of its name.
    let opened = format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd());
    let mut wipefs = Command::new("wipefs");
    wipefs.args(["--no-act", "--noheadings", "--output", "TYPE,UUID", &opened]);
    let listed = drbd::run(&mut wipefs, "", super::IO_TIMEOUT).await;
    disk.signatures = signatures(
        &listed.map_err(|reason| format!("cannot read the signatures of {path}: {reason}"))?,
        &start,
    );
    if !disk.is_end_zero {
        match drbd::metadata::device_uuid(disk.size, &end).await {
            Ok(Some(uuid)) => {
                disk.signatures.retain(|signature| signature.kind != "drbd");
                disk.signatures.push(Signature::new("drbd", &format!("{uuid:x}")));
            }
            Ok(None) => {}
            Err(reason) => disk.flaws.push(format!("cannot be searched for DRBD's metadata: {reason}")),
        }
    }
    let is_exclusive = disk.uses.is_empty();
    Ok((disk, is_exclusive.then_some(file)))
}

/// The size of a disk, and its last MiB. [`open`] has dropped what the kernel had cached.
pub async fn end(paths: &Paths, path: &str) -> Reply<(u64, Vec<u8>)> {
    let (location, name) = (paths.at(path), path.to_owned());
    let read = move || -> std::io::Result<_> {
        let mut file = File::open(location)?;
        let size = file.seek(SeekFrom::End(0))?;
        let mut end = vec![0; size.min(MIB) as usize];
        file.read_exact_at(&mut end, size.saturating_sub(MIB)).map(|()| (size, end))
    };
    blocking(path, move || read().map_err(|error| format!("cannot read {name}: {error}"))).await
}

pub async fn mark(claim: File, stamp: Stamp) -> Reply {
    let write = move || {
        let file = OpenOptions::new().write(true).open(format!("/proc/self/fd/{}", claim.as_raw_fd()))?;
        file.write_all_at(&mark_block(stamp), MARK_OFFSET)?;
        file.sync_all()
    };
    blocking("the disk", move || write().map_err(|error| format!("cannot write to the disk: {error}"))).await
}

/// The serial number of a disk, which may be in use.
pub fn serial(paths: &Paths, path: &str) -> Option<String> {
    Device::at(&paths.at(path))?.serial()
}

/// The size of a logical sector of a disk, which may be in use.
pub fn sector_bytes(paths: &Paths, path: &str) -> Option<u32> {
    Device::at(&paths.at(path))?.sector_bytes()
}

/// The share of evenly spread samples that are not zero.
fn used_percent(file: &File, size: u64) -> std::io::Result<u8> {
    let (step, mut sample, mut used) = (size.saturating_sub(2 * MIB) / SAMPLES, vec![0; SAMPLE_BYTES], 0);
    for number in (0..SAMPLES).filter(|_| step > 0) {
        file.read_exact_at(&mut sample, MIB + number * step)?;
        used += u64::from(sample.iter().any(|byte| *byte != 0));
    }
    Ok((used * 100 / SAMPLES) as u8)
}

fn mark_block(stamp: Stamp) -> Vec<u8> {
    let mut block = format!("{MARK_PREFIX}{:016x}\n", stamp.0).into_bytes();
    block.resize(MARK_BYTES, 0);
    block
}

/// Returns the mark, and clears it in `start`.
fn take_mark(start: &mut [u8]) -> Option<Stamp> {
    let block = start.get_mut(MARK_OFFSET as usize..)?.get_mut(..MARK_BYTES)?;
    let hex = str::from_utf8(&block[MARK_PREFIX.len()..][..16]).ok()?;
    let stamp = Some(Stamp::from_bits(u64::from_str_radix(hex, 16).ok()?))
        .filter(|stamp| mark_block(*stamp) == block)?;
    block.fill(0);
    Some(stamp)
}

fn signatures(listed: &str, start: &[u8]) -> Vec<Signature> {
    let signature = |line: &str| {
        let mut words = line.split_whitespace();
        Some(Signature::new(words.next()?, words.next().unwrap_or_default()))
    };
    let mut found: Vec<Signature> = listed.lines().filter_map(signature).collect();
    found.retain(|it| it.kind != "xfs" || start.get(XFS_IN_PROGRESS).is_none_or(|flag| *flag == 0));
    if start.starts_with(SBD_MAGIC) {
        found.push(Signature::new("sbd", ""));
    }
    found
}

/// Returns all but the signatures, the open device, and its first and last MiB.
fn read(paths: &Paths, path: &str, mentions: &[Mention]) -> Reply<(Disk, File, [Vec<u8>; 2])> {
    let failed = |error: std::io::Error| format!("cannot read {path}: {error}");
    let location = paths.at(path);
    let device = Device::of(&fs::metadata(&location).map_err(failed)?)
        .ok_or(format!("{path} is not a block device"))?;
    let mut opened = device.open(&location).map_err(failed)?;
    for pause in USE_PAUSES {
        if !opened.1.is_empty() {
            std::thread::sleep(pause);
            opened = device.open(&location).map_err(failed)?;
        }
    }
    let (mut file, uses) = opened;
    if file.metadata().map_err(failed)?.rdev() != device.number {
        return Err(format!("{path} has changed while it was read"));
    }
    // The kernel's cache knows nothing of what DRBD or another machine has written.
    rustix::fs::fadvise(&file, 0, None, Advice::DontNeed).map_err(|error| failed(error.into()))?;
    let size = file.seek(SeekFrom::End(0)).map_err(failed)?;
    let [mut start, mut end] = [(); 2].map(|()| vec![0; size.min(MIB) as usize]);
    file.read_exact_at(&mut start, 0).map_err(failed)?;
    file.read_exact_at(&mut end, size.saturating_sub(MIB)).map_err(failed)?;
    let mark = take_mark(&mut start);
    let [is_start_zero, is_end_zero] = [&start, &end].map(|bytes| bytes.iter().all(|byte| *byte == 0));

    let mut flaws = Vec::from_iter(device.unstable_name(paths, path));
    let relatives = device.relatives();
    for (mentioned, place) in mentions {
        if Device::at(&paths.at(mentioned)).is_some_and(|other| relatives.contains(&other.number)) {
            flaws.push(format!("is named {place}"));
        }
    }
    flaws.dedup();
    // Otherwise the partition table is refused as a signature.
    if is_start_zero && !device.partitions().is_empty() {
        flaws.push("has partitions".to_owned());
    }
    if device.attribute("ro").as_deref() == Some("1") {
        flaws.push("is read-only".to_owned());
    }
    if major(device.number) == DRBD_MAJOR {
        flaws.push("is a device of DRBD".to_owned());
    }
    let mut disk = Disk::default();
    (disk.size, disk.serial, disk.mark) = (size, device.serial(), mark);
    (disk.is_start_zero, disk.is_end_zero) = (is_start_zero, is_end_zero);
    disk.has_raw_data = !start.starts_with(XFS_MAGIC) && start.iter().take(1024).any(|byte| *byte != 0);
    let is_this =
        |named: &String| Device::at(&paths.at(named)).is_some_and(|other| relatives.contains(&other.number));
    disk.is_named_by_drbd = drbd::named_devices(paths).is_none_or(|named| named.iter().any(is_this));
    (disk.uses, disk.flaws) = (uses, flaws);
    disk.sector_bytes = device.sector_bytes();
    if is_start_zero && is_end_zero {
        disk.used_percent = used_percent(&file, size).map_err(failed)?;
    }
    Ok((disk, file, [start, end]))
}

fn entries(directory: impl AsRef<Path>) -> impl Iterator<Item = PathBuf> {
    fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path())
}

fn file_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

impl Device {
    fn of(metadata: &fs::Metadata) -> Option<Device> {
        let number = metadata.rdev();
        let sysfs = format!("/sys/dev/block/{}:{}", major(number), minor(number)).into();
        metadata.file_type().is_block_device().then_some(Device { number, sysfs })
    }

    fn at(path: &Path) -> Option<Device> {
        Device::of(&fs::metadata(path).ok()?)
    }

    fn in_sysfs(sysfs: PathBuf) -> Option<Device> {
        let numbers = fs::read_to_string(sysfs.join("dev")).ok()?;
        let (major, minor) = numbers.trim().split_once(':')?;
        Some(Device { number: rustix::fs::makedev(major.parse().ok()?, minor.parse().ok()?), sysfs })
    }

    fn is(&self, path: impl AsRef<Path>) -> bool {
        Device::at(path.as_ref()).is_some_and(|other| other.number == self.number)
    }

    fn attribute(&self, name: &str) -> Option<String> {
        let bytes = fs::read(self.sysfs.join(name)).ok()?;
        // A page of SCSI's product data has a header of four bytes.
        let text = String::from_utf8_lossy(bytes.get(if name.ends_with("vpd_pg80") { 4 } else { 0 }..)?);
        let words: Vec<&str> =
            text.split(|it: char| !it.is_ascii_graphic()).filter(|word| !word.is_empty()).collect();
        Some(words.join(" ")).filter(|text| !text.is_empty())
    }

    fn whole_disk(&self) -> Option<Device> {
        self.attribute("partition").and_then(|_| Device::in_sysfs(self.sysfs.join("..")))
    }

    fn partitions(&self) -> Vec<Device> {
        entries(&self.sysfs)
            .filter(|entry| entry.join("partition").exists())
            .filter_map(Device::in_sysfs)
            .collect()
    }

    /// The numbers of the devices that share blocks with this one.
    fn relatives(&self) -> Vec<u64> {
        self.partitions().iter().chain(&self.whole_disk()).chain([self]).map(|device| device.number).collect()
    }

    /// An id of the device mapper or a loop device's file serves as well. The world-wide id comes before a SCSI serial
    /// number, because the volumes of one array may share that.
    fn serial(&self) -> Option<String> {
        let names = [
            "serial",
            "dm/uuid",
            "md/uuid",
            "loop/backing_file",
            "wwid",
            "device/wwid",
            "device/serial",
            "device/vpd_pg80",
        ];
        let whole = self.whole_disk();
        names.into_iter().find_map(|name| whole.as_ref().unwrap_or(self).attribute(name))
    }

    fn sector_bytes(&self) -> Option<u32> {
        self.whole_disk().as_ref().unwrap_or(self).attribute("queue/logical_block_size")?.parse().ok()
    }

    /// The flaw of a name that the kernel gives in the order in which it finds the devices.
    fn unstable_name(&self, paths: &Paths, path: &str) -> Option<String> {
        let is_numbered =
            ["/dev/block/", "/dev/disk/by-diskseq/"].iter().any(|prefix| path.starts_with(prefix));
        if path.starts_with("/dev/mapper/") || (paths.at(path).is_symlink() && !is_numbered) {
            return None;
        }
        let stable = STABLE_NAMES.into_iter().find_map(|directory| {
            let link = entries(paths.at(directory)).filter(|link| self.is(link)).min()?;
            Some(format!("use {directory}/{}", file_name(&link)))
        });
        let advice = stable.unwrap_or("give the disk a serial number, or a rule of udev".to_owned());
        Some(format!("may be another disk after a boot; {advice}"))
    }

    /// Opens the device, exclusively if it can. Returns its uses too.
    fn open(&self, location: &Path) -> std::io::Result<(File, Vec<String>)> {
        match OpenOptions::new().read(true).custom_flags(libc::O_EXCL).open(location) {
            Ok(file) => Ok((file, self.uses())),
            Err(error) if error.kind() == ErrorKind::ResourceBusy => {
                let uses = Some(self.uses()).filter(|uses| !uses.is_empty());
                Ok((
                    File::open(location)?,
                    uses.unwrap_or(vec!["is in use, or one of its partitions is".to_owned()]),
                ))
            }
            Err(error) => Err(error),
        }
    }

    fn uses(&self) -> Vec<String> {
        let lines = |path: &str| -> Vec<Vec<String>> {
            let text = String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).into_owned();
            text.lines().map(|line| line.split_whitespace().map(str::to_owned).collect()).collect()
        };
        let number = format!("{}:{}", major(self.number), minor(self.number));
        let mounts =
            lines("/proc/self/mountinfo").into_iter().filter(|fields| fields.get(2) == Some(&number));
        let mut uses: Vec<String> =
            mounts.filter_map(|fields| Some(format!("is mounted on {}", fields.get(4)?))).take(1).collect();
        if lines("/proc/swaps").iter().filter_map(|fields| fields.first()).any(|path| self.is_named_by(path))
        {
            uses.push("is in use as swap".to_owned());
        }
        let is_backed = |device: &PathBuf| {
            fs::read_to_string(device.join("loop/backing_file"))
                .is_ok_and(|file| self.is_named_by(file.trim_end()))
        };
        let holders = entries(self.sysfs.join("holders")).chain(entries("/sys/block").filter(is_backed));
        uses.extend(holders.map(|holder| format!("is held by {}", file_name(&holder))));
        uses.extend(self.opener());
        uses
    }

    /// Other paths are not looked up, because their file system may hang.
    fn is_named_by(&self, path: impl AsRef<Path>) -> bool {
        path.as_ref().starts_with("/dev") && self.is(path)
    }

    /// An exclusive open does not show a process that has opened the device in the ordinary way.
    fn opener(&self) -> Option<String> {
        let is_other =
            |process: &PathBuf| file_name(process).parse::<u32>().is_ok_and(|pid| pid != std::process::id());
        entries("/proc").filter(is_other).find_map(|process| {
            entries(process.join("fd"))
                .find(|fd| fs::read_link(fd).is_ok_and(|it| it.starts_with("/dev")) && self.is(fd))?;
            let name = fs::read_to_string(process.join("comm")).ok().filter(|name| !name.contains("udev"))?;
            Some(format!("is open in the process {} ({})", file_name(&process), name.trim()))
        })
    }
}
