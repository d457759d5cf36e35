//! The requests of the FUSE protocol (`linux/fuse.h`) that a single file receives. A FUSE library would add a dozen
//! crates to every build for these few.

use rustix::io::{Errno, Result};

use super::device::Device;

/// The smallest read buffer that the kernel accepts.
pub const REQUEST_BYTES_MAX: usize = 8192;
const WRITE_BYTES_MAX: u32 = 4096;
const REQUEST_HEADER_BYTES: usize = 40;
const REPLY_HEADER_BYTES: usize = 16;
/// The sizes of `fuse_write_in` and `fuse_ioctl_in`, which the request's data follow.
const WRITE_IN_BYTES: usize = 40;
const IOCTL_IN_BYTES: usize = 32;
/// `FOPEN_DIRECT_IO | FOPEN_NONSEEKABLE`
const OPEN_FLAGS: u32 = 5;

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
    let (header, body) = request.split_at_checked(REQUEST_HEADER_BYTES)?;
    // fuse_in_header: len, opcode, unique
    let opcode = field(header, 4).filter(|opcode| ![FORGET, INTERRUPT, BATCH_FORGET].contains(opcode))?;
    let (error, body) = match handle(device, opcode, body) {
        Ok(body) => (0, body),
        Err(errno) => (-errno.raw_os_error(), Vec::new()),
    };
    let (length, unique) = ((REPLY_HEADER_BYTES + body.len()) as u32, &header[8..16]);
    Some([&length.to_ne_bytes()[..], &error.to_ne_bytes(), unique, &body].concat())
}

fn handle(device: &mut Device, opcode: u32, body: &[u8]) -> Result<Vec<u8>> {
    Ok(match opcode {
        // fuse_init_out: major, minor, max_write
        INIT => record(64, &[(0, 7), (4, 31), (20, WRITE_BYTES_MAX)]),
        // fuse_attr_out: ino, mode, nlink
        GETATTR | SETATTR => record(104, &[(16, 1), (76, 0o100_600), (80, 1)]),
        // fuse_statfs_out
        STATFS => record(80, &[]),
        // fuse_open_out: open_flags
        OPEN => device.open().map(|()| record(16, &[(8, OPEN_FLAGS)]))?,
        READ => return Err(Errno::INVAL),
        WRITE => {
            let data = body.get(WRITE_IN_BYTES..).ok_or(Errno::INVAL)?;
            device.write(data);
            // fuse_write_out: size
            record(8, &[(0, data.len() as u32)])
        }
        RELEASE => {
            device.close();
            Vec::new()
        }
        IOCTL => {
            // fuse_ioctl_in: cmd
            let request = field(body, 12).ok_or(Errno::INVAL)?;
            // fuse_ioctl_out, and the returned data
            [record(16, &[]), device.ioctl(request as u16, field(body, IOCTL_IN_BYTES))?].concat()
        }
        _ => return Err(Errno::NOSYS),
    })
}

/// Reads the 32-bit field at this byte offset.
fn field(bytes: &[u8], offset: usize) -> Option<u32> {
    Some(u32::from_ne_bytes(*bytes.get(offset..)?.first_chunk()?))
}

/// A structure of zeros, except for these (offset, value) pairs.
fn record(size: usize, fields: &[(usize, u32)]) -> Vec<u8> {
    let mut bytes = vec![0; size];
    for &(offset, value) in fields {
        bytes[offset..offset + 4].copy_from_slice(&value.to_ne_bytes());
    }
    bytes
}
