//! Reads and writes an sbd disk. Any call may block for as long as the storage does.

use crate::format::{self, Command, Header, NAME_BYTES_MAX, Slot, Timeouts, owner_sector};
use std::fs::{File, OpenOptions};
use std::io::{Error, Result, Seek, SeekFrom};
use std::os::unix::fs::{FileExt, FileTypeExt, OpenOptionsExt};

/// Direct I/O needs aligned memory.
const ALIGNMENT: usize = 4096;
/// The sector size of the regular files that tests use as disks.
const IMAGE_SECTOR_BYTES: usize = 512;
/// The first byte of the owner sector of an allocated slot.
const SLOT_IN_USE: u8 = 1;

/// An open sbd disk; [`crate::format`] describes its sectors.
pub struct Disk {
    file: File,
    sector_bytes: usize,
}

impl Disk {
    pub fn open(path: &str) -> Result<Disk> {
        Disk::open_with(path, 0)
    }

    /// For [`Disk::format`]: fails if the disk is mounted, part of a volume, or too small.
    pub fn open_unused(path: &str) -> Result<Disk> {
        let mut disk = Disk::open_with(path, libc::O_EXCL)?;
        let needed = (owner_sector(u8::MAX) * disk.sector_bytes) as u64;
        if disk.file.seek(SeekFrom::End(0))? < needed {
            return Err(Error::other(format!("it is smaller than {needed} bytes")));
        }
        Ok(disk)
    }

    fn open_with(path: &str, flags: i32) -> Result<Disk> {
        // Checked first, because opening a watchdog by mistake would arm it.
        let kind = std::fs::metadata(path)?.file_type();
        let is_image = cfg!(test) && kind.is_file();
        if !kind.is_block_device() && !is_image {
            return Err(Error::other("it is not a block device"));
        }
        // The page cache would hide what other nodes write.
        let flags = if is_image { 0 } else { flags | libc::O_DIRECT | libc::O_SYNC };
        let file = OpenOptions::new().read(true).write(true).custom_flags(flags).open(path)?;
        let sector_bytes =
            if is_image { IMAGE_SECTOR_BYTES } else { rustix::fs::ioctl_blksszget(&file)? as usize };
        Ok(Disk { file, sector_bytes })
    }

    /// Erases all slots and writes a header.
    pub fn format(&self, timeouts: Timeouts, uuid: [u8; 16]) -> Result<()> {
        let header = Header { slots: u8::MAX, sector_bytes: self.sector_bytes as u32, timeouts, uuid };
        self.write(0, owner_sector(header.slots), &header.to_bytes())
    }

    pub fn header(&self) -> Result<Header> {
        let header = Header::parse(&self.read(0, 1)?).map_err(Error::other)?;
        if header.sector_bytes as usize != self.sector_bytes {
            let (formatted, actual) = (header.sector_bytes, self.sector_bytes);
            return Err(Error::other(format!(
                "it was set up with sectors of {formatted} bytes, and has {actual}"
            )));
        }
        Ok(header)
    }

    /// The slots that are in use.
    pub fn slots(&self) -> Result<Vec<Slot>> {
        let count = self.header()?.slots;
        let sectors = self.read(1, 2 * usize::from(count))?;
        let pairs = (0..count).zip(sectors.chunks(2 * self.sector_bytes));
        Ok(pairs.filter_map(|(index, pair)| Slot::parse(index, pair)).collect())
    }

    /// Reads one slot; `None` if it is free.
    pub fn slot(&self, index: u8) -> Result<Option<Slot>> {
        Ok(Slot::parse(index, &self.read(owner_sector(index), 2)?))
    }

    /// Finds the node's slot, or takes the first free one from `preferred` on.
    ///
    /// Two nodes may take the same slot at once, so the owner has to check its name with every read.
    pub fn allocate(&self, node: &str, preferred: u8) -> Result<u8> {
        if node.len() > NAME_BYTES_MAX {
            return Err(Error::other(format!("the name of a slot has at most {NAME_BYTES_MAX} bytes")));
        }
        let (count, used) = (self.header()?.slots, self.slots()?);
        if let Some(existing) = used.iter().find(|slot| slot.belongs_to(node)) {
            return Ok(existing.index);
        }
        let free =
            (preferred..count).chain(0..count).find(|index| used.iter().all(|slot| slot.index != *index));
        let index = free.ok_or_else(|| Error::other("it has no free slot"))?;
        self.write(owner_sector(index), 2, &format::record(SLOT_IN_USE, node))?;
        Ok(index)
    }

    /// Writes a message into every slot that belongs to `node`.
    pub fn send(&self, node: &str, command: Command, sender: &str) -> Result<()> {
        let mut slots = self.slots()?;
        slots.retain(|slot| slot.belongs_to(node));
        if slots.is_empty() {
            return Err(Error::other(format!("it has no slot for '{}'", node.escape_debug())));
        }
        let message = format::record(command as u8, sender);
        slots.iter().try_for_each(|slot| self.write(owner_sector(slot.index) + 1, 1, &message))
    }

    /// Erases the message in a slot, and keeps its owner.
    pub fn clear(&self, index: u8) -> Result<()> {
        self.write(owner_sector(index) + 1, 1, &[])
    }

    fn read(&self, first: usize, sectors: usize) -> Result<Vec<u8>> {
        self.with_buffer(sectors, |buffer| {
            self.file.read_exact_at(buffer, (first * self.sector_bytes) as u64)?;
            Ok(buffer.to_vec())
        })
    }

    /// Writes `sectors` sectors from sector `first` on: `bytes`, padded with zeros.
    fn write(&self, first: usize, sectors: usize, bytes: &[u8]) -> Result<()> {
        self.with_buffer(sectors, |buffer| {
            buffer[..bytes.len()].copy_from_slice(bytes);
            self.file.write_all_at(buffer, (first * self.sector_bytes) as u64)
        })
    }

    /// Calls `work` with a zeroed buffer that is aligned for direct I/O.
    fn with_buffer<T>(&self, sectors: usize, work: impl FnOnce(&mut [u8]) -> T) -> T {
        let length = sectors * self.sector_bytes;
        let mut memory = vec![0_u8; length + ALIGNMENT];
        let start = memory.as_ptr().align_offset(ALIGNMENT);
        work(&mut memory[start..start + length])
    }
}

/// The name of this host, which is the sender of its messages.
pub fn host_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_reaches_only_its_slot() {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("disk");
        let (image, path) = (File::create(&path).unwrap(), path.to_str().unwrap());
        assert!(Disk::open_unused(path).err().unwrap().to_string().contains("smaller"));
        image.set_len(1 << 20).unwrap();
        let disk = Disk::open_unused(path).unwrap();
        assert!(disk.allocate("n1", 0).unwrap_err().to_string().contains("not an sbd disk"));
        disk.format(Timeouts { watchdog_s: 5, allocate_s: 2, loop_s: 1, msgwait_s: 10 }, [1; 16]).unwrap();
        assert_eq!(["n1", "n2", "N1"].map(|node| disk.allocate(node, 254).unwrap()), [254, 0, 254]);
        assert!(disk.send("n3", Command::Reset, "n2").is_err());
        disk.send("n1", Command::Reset, "n2").unwrap();
        let commands = || Vec::from_iter(disk.slots().unwrap().into_iter().filter_map(|slot| slot.command));
        assert_eq!(commands(), [Command::Clear, Command::Reset]);
        assert_eq!(disk.slot(254).unwrap().unwrap().sender, "n2");
        disk.clear(254).unwrap();
        assert_eq!(commands(), [Command::Clear; 2]);
    }
}
