//! Reads and writes an sbd disk. Any call may block for as long as the storage does.

use crate::format::{
    self, Command, Header, NAME_BYTES_MAX, SECTORS_PER_SLOT, Slot, Timeouts, message_sector, owner_sector,
};
use std::fs::{File, OpenOptions};
use std::io::{Error, Result, Seek, SeekFrom};
use std::os::unix::fs::{FileExt, FileTypeExt, OpenOptionsExt};

/// Direct I/O needs aligned memory.
const ALIGNMENT: usize = 4096;
/// The sector size of the regular files that tests use as disks.
const IMAGE_SECTOR_BYTES: usize = 512;
/// The first byte of the owner sector of an allocated slot.
const SLOT_IN_USE: u8 = 1;
/// A disk is formatted with as many slots as its header can count.
const FORMATTED_SLOTS: u8 = u8::MAX;
const HEADER_SECTOR: usize = 0;
/// The header and all slots.
const FORMATTED_SECTORS: usize = 1 + SECTORS_PER_SLOT * FORMATTED_SLOTS as usize;

/// An open sbd disk; [`crate::format`] describes its sectors.
pub struct Disk {
    file: File,
    sector_bytes: usize,
}

impl Disk {
    /// Opens a block device for direct I/O, without reading it.
    pub fn open(path: &str) -> Result<Disk> {
        Disk::open_with(path, 0)
    }

    /// For [`Disk::format`]: fails if the disk is mounted, part of a volume, or too small.
    pub fn open_unused(path: &str) -> Result<Disk> {
        let mut disk = Disk::open_with(path, libc::O_EXCL)?;
        let needed = (FORMATTED_SECTORS * disk.sector_bytes) as u64;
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
        let header =
            Header { slots: FORMATTED_SLOTS, sector_bytes: self.sector_bytes as u32, timeouts, uuid };
        self.write(HEADER_SECTOR, FORMATTED_SECTORS, &header.to_bytes())
    }

    /// Reads the header. Fails if it was written for another sector size.
    pub fn header(&self) -> Result<Header> {
        let header = Header::parse(&self.read(HEADER_SECTOR, 1)?).map_err(Error::other)?;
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
        let sectors = self.read(owner_sector(0), SECTORS_PER_SLOT * usize::from(count))?;
        let pairs = (0..count).zip(sectors.chunks(SECTORS_PER_SLOT * self.sector_bytes));
        Ok(pairs.filter_map(|(index, pair)| Slot::parse(index, pair)).collect())
    }

    /// Reads one slot; `None` if it is free.
    pub fn slot(&self, index: u8) -> Result<Option<Slot>> {
        Ok(Slot::parse(index, &self.read(owner_sector(index), SECTORS_PER_SLOT)?))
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
        // Writing both sectors also erases any old message.
        self.write(owner_sector(index), SECTORS_PER_SLOT, &format::record(SLOT_IN_USE, node))?;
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
        slots.iter().try_for_each(|slot| self.write(message_sector(slot.index), 1, &message))
    }

    /// Erases the message in a slot, and keeps its owner.
    pub fn clear(&self, index: u8) -> Result<()> {
        self.write(message_sector(index), 1, &[])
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

    const TIMEOUTS: Timeouts = Timeouts { watchdog_s: 5, allocate_s: 2, loop_s: 1, msgwait_s: 10 };
    const LAST_SLOT: u8 = FORMATTED_SLOTS - 1;
    const MIB: u64 = 1 << 20;

    /// Opens an image of zeros, which is deleted when the disk is dropped.
    fn blank_disk(bytes: u64) -> Result<Disk> {
        let image = tempfile::NamedTempFile::new().unwrap();
        image.as_file().set_len(bytes).unwrap();
        Disk::open_unused(image.path().to_str().unwrap())
    }

    fn formatted_disk() -> Disk {
        let disk = blank_disk(MIB).unwrap();
        disk.format(TIMEOUTS, [1; 16]).unwrap();
        disk
    }

    /// The messages in the slots that are in use, in the order of the slots.
    fn commands(disk: &Disk) -> Vec<Command> {
        disk.slots().unwrap().into_iter().filter_map(|slot| slot.command).collect()
    }

    #[test]
    fn a_disk_that_is_too_small_is_refused() {
        assert!(blank_disk(0).err().unwrap().to_string().contains("smaller"));
    }

    #[test]
    fn no_slot_is_allocated_on_an_unformatted_disk() {
        let error = blank_disk(MIB).unwrap().allocate("n1", 0).unwrap_err();
        assert!(error.to_string().contains("not an sbd disk"));
    }

    #[test]
    fn a_node_keeps_its_slot_and_the_search_for_a_free_one_wraps_around() {
        let disk = formatted_disk();
        assert_eq!(disk.allocate("n1", LAST_SLOT).unwrap(), LAST_SLOT);
        assert_eq!(disk.allocate("n2", LAST_SLOT).unwrap(), 0);
        assert_eq!(disk.allocate("N1", LAST_SLOT).unwrap(), LAST_SLOT);
    }

    #[test]
    fn a_message_reaches_only_its_slot() {
        let disk = formatted_disk();
        disk.allocate("n1", LAST_SLOT).unwrap();
        disk.allocate("n2", 0).unwrap();
        assert!(disk.send("n3", Command::Reset, "n2").is_err());

        disk.send("n1", Command::Reset, "n2").unwrap();
        assert_eq!(commands(&disk), [Command::Clear, Command::Reset]);
        assert_eq!(disk.slot(LAST_SLOT).unwrap().unwrap().sender, "n2");

        disk.clear(LAST_SLOT).unwrap();
        assert_eq!(commands(&disk), [Command::Clear; 2]);
    }
}
