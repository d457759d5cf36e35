//! The requests of the FUSE protocol (`linux/fuse.h`) that a single file receives. A FUSE library would add a dozen
//! crates to every build for these few.

use std::ops::Range;

use rustix::io::{Errno, Result};

use super::device::Device;

/// The smallest read buffer that the kernel accepts.
pub const REQUEST_BYTES_MAX: usize = 8192;
const WRITE_BYTES_MAX: u32 = 4096;
/// The version of the protocol that this server speaks.
const VERSION_MAJOR: u32 = 7;
const VERSION_MINOR: u32 = 31;
/// `FOPEN_DIRECT_IO | FOPEN_NONSEEKABLE`
const OPEN_FLAGS: u32 = 5;
/// `S_IFREG | 0600`
const FILE_MODE: u32 = 0o100_600;
const ROOT_INODE: u32 = 1;

// The layout of `fuse_in_header`. `unique` identifies the request, and the reply repeats it.
const IN_HEADER_BYTES: usize = 40;
const OPCODE_OFFSET: usize = 4;
const UNIQUE_RANGE: Range<usize> = 8..16;
/// The offset of `cmd` in `fuse_ioctl_in`.
const IOCTL_CMD_OFFSET: usize = 12;

// The sizes of the structures `fuse_write_in`, `fuse_ioctl_in`, `fuse_out_header` and so on.
const WRITE_IN_BYTES: usize = 40;
const IOCTL_IN_BYTES: usize = 32;
const OUT_HEADER_BYTES: usize = 16;
const INIT_OUT_BYTES: usize = 64;
const ATTR_OUT_BYTES: usize = 104;
const STATFS_OUT_BYTES: usize = 80;
const OPEN_OUT_BYTES: usize = 16;
const WRITE_OUT_BYTES: usize = 8;
const IOCTL_OUT_BYTES: usize = 16;

// The opcodes of `enum fuse_opcode`.
const FORGET: u32 = 2;
const GETATTR: u32 = 3;
const SETATTR: u32 = 4;
const OPEN: u32 = 14;
const READ: u32 = 15;
const WRITE: u32 = 16;
const STATFS: u32 = 17;
const RELEASE: u32 = 18;
const INIT: u32 = 26;
const INTERRUPT: u32 = 36;
const IOCTL: u32 = 39;
const BATCH_FORGET: u32 = 42;

/// Handles one request from the kernel, and returns the reply. Returns `None` for a request that takes no reply.
pub fn reply(device: &mut Device, request: &[u8]) -> Option<Vec<u8>> {
    let (header, body) = request.split_at_checked(IN_HEADER_BYTES)?;
    let opcode = read_u32(header, OPCODE_OFFSET)?;
    if matches!(opcode, FORGET | INTERRUPT | BATCH_FORGET) {
        return None;
    }
    let (error, reply_body) = match handle(device, opcode, body) {
        Ok(reply_body) => (0, reply_body),
        Err(errno) => (-errno.raw_os_error(), Vec::new()),
    };
    let length = (OUT_HEADER_BYTES + reply_body.len()) as u32;
    Some([&length.to_ne_bytes()[..], &error.to_ne_bytes(), &header[UNIQUE_RANGE], &reply_body].concat())
}

/// Applies a request to the device, and returns the body of the reply.
fn handle(device: &mut Device, opcode: u32, body: &[u8]) -> Result<Vec<u8>> {
    match opcode {
        INIT => Ok(init_out()),
        // Changes of the attributes are ignored.
        GETATTR | SETATTR => Ok(attr_out()),
        STATFS => Ok(vec![0; STATFS_OUT_BYTES]),
        OPEN => device.open().map(|()| open_out()),
        // A watchdog device cannot be read.
        READ => Err(Errno::INVAL),
        WRITE => {
            let data = body.get(WRITE_IN_BYTES..).ok_or(Errno::INVAL)?;
            device.write(data);
            Ok(write_out(data.len() as u32))
        }
        RELEASE => {
            device.close();
            Ok(Vec::new())
        }
        IOCTL => {
            let request = read_u32(body, IOCTL_CMD_OFFSET).ok_or(Errno::INVAL)?;
            let argument = read_u32(body, IOCTL_IN_BYTES);
            let data = device.ioctl(request as u16, argument)?;
            Ok([vec![0; IOCTL_OUT_BYTES], data].concat())
        }
        _ => Err(Errno::NOSYS),
    }
}

fn init_out() -> Vec<u8> {
    let mut out = vec![0; INIT_OUT_BYTES];
    write_u32(&mut out, 0, VERSION_MAJOR); // major
    write_u32(&mut out, 4, VERSION_MINOR); // minor
    write_u32(&mut out, 20, WRITE_BYTES_MAX); // max_write
    out
}

fn attr_out() -> Vec<u8> {
    let mut out = vec![0; ATTR_OUT_BYTES];
    write_u32(&mut out, 16, ROOT_INODE); // attr.ino
    write_u32(&mut out, 76, FILE_MODE); // attr.mode
    write_u32(&mut out, 80, 1); // attr.nlink
    out
}

fn open_out() -> Vec<u8> {
    let mut out = vec![0; OPEN_OUT_BYTES];
    write_u32(&mut out, 8, OPEN_FLAGS); // open_flags
    out
}

fn write_out(bytes_written: u32) -> Vec<u8> {
    let mut out = vec![0; WRITE_OUT_BYTES];
    write_u32(&mut out, 0, bytes_written); // size
    out
}

fn read_u32(bytes: &[u8], offset: usize) -> Option<u32> {
    Some(u32::from_ne_bytes(*bytes.get(offset..)?.first_chunk()?))
}

fn write_u32(bytes: &mut [u8], offset: usize, value: u32) {
    bytes[offset..offset + size_of::<u32>()].copy_from_slice(&value.to_ne_bytes());
}
