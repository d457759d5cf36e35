//! Packet sockets and the other system calls that `std` lacks. This is the only unsafe code of the agents.
//!
//! `std` and `rustix` have no `sockaddr_ll`, which is needed to choose a packet socket's interface. Each unsafe block
//! is a single call whose arguments outlive it.
#![allow(unsafe_code)]

use std::io;
use std::mem;
use std::os::fd::{AsFd, AsRawFd, FromRawFd, OwnedFd};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};

/// An Ethernet address.
pub type Mac = [u8; 6];

/// The first descriptor after stdin, stdout and stderr.
const FIRST_NON_STANDARD_FD: u32 = 3;
/// A packet socket with this protocol receives nothing.
const NO_PROTOCOL: u16 = 0;

/// Closes every descriptor above stderr. Call it only at the very start of a process, before any object owns a
/// descriptor.
pub fn close_inherited() {
    // SAFETY: a plain system call; by the contract above no live object owns these descriptors.
    if unsafe { libc::syscall(libc::SYS_close_range, FIRST_NON_STANDARD_FD, u32::MAX, 0_u32) } == 0 {
        return;
    }
    // Linux before 5.9. The listing has its own descriptor, so it must be over before the first one is closed.
    let entries = std::fs::read_dir("/proc/self/fd").into_iter().flatten().flatten();
    let listed: Vec<u32> = entries.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).collect();
    for fd in listed.into_iter().filter(|fd| *fd >= FIRST_NON_STANDARD_FD) {
        // SAFETY: as above.
        unsafe { libc::close(fd as i32) };
    }
}

/// Returns whether `socket` became readable within `timeout`. `None` waits without a limit.
pub fn wait_readable(socket: &impl AsFd, timeout: Option<Duration>) -> bool {
    let mut fds = [PollFd::new(socket, PollFlags::IN)];
    let timeout = timeout.map(|timeout| Timespec {
        tv_sec: timeout.as_secs() as i64,
        tv_nsec: i64::from(timeout.subsec_nanos()),
    });
    matches!(poll(&mut fds, timeout.as_ref()), Ok(ready) if ready > 0)
}

/// A datagram packet socket: the kernel writes and strips the link header.
pub struct PacketSocket {
    fd: OwnedFd,
    link_index: u32,
    /// The Ethernet type of the packets that are sent.
    protocol: u16,
}

impl PacketSocket {
    /// Opens a socket for sending only. `protocol` is the Ethernet type of sent packets, such as 0x0806 for ARP. The
    /// socket itself has no protocol, because the kernel takes 10 ms to bind one that can receive.
    pub fn sender(link_index: u32, protocol: u16) -> io::Result<Self> {
        Self::open(link_index, protocol, NO_PROTOCOL)
    }

    /// Opens a socket that also receives packets of `protocol`.
    pub fn receiver(link_index: u32, protocol: u16) -> io::Result<Self> {
        let socket = Self::open(link_index, protocol, protocol)?;
        let address = socket.address([0; 6]);
        // SAFETY: `address` is a valid sockaddr_ll of the given size and outlives the call.
        let bound = unsafe {
            libc::bind(
                socket.fd.as_raw_fd(),
                (&raw const address).cast(),
                mem::size_of_val(&address) as libc::socklen_t,
            )
        };
        if bound < 0 {
            return Err(io::Error::last_os_error());
        }
        Ok(socket)
    }

    fn open(link_index: u32, protocol: u16, received_protocol: u16) -> io::Result<Self> {
        let kind = libc::SOCK_DGRAM | libc::SOCK_CLOEXEC | libc::SOCK_NONBLOCK;
        // SAFETY: a plain system call without pointers.
        let fd = unsafe { libc::socket(libc::AF_PACKET, kind, i32::from(received_protocol.to_be())) };
        if fd < 0 {
            return Err(io::Error::last_os_error());
        }
        // SAFETY: the descriptor is open, and nothing else owns it.
        let fd = unsafe { OwnedFd::from_raw_fd(fd) };
        Ok(PacketSocket { fd, link_index, protocol })
    }

    pub fn send(&self, destination: Mac, payload: &[u8]) -> io::Result<()> {
        let address = self.address(destination);
        // SAFETY: payload and address are valid for their lengths and outlive the call.
        let sent = unsafe {
            libc::sendto(
                self.fd.as_raw_fd(),
                payload.as_ptr().cast(),
                payload.len(),
                0,
                (&raw const address).cast(),
                mem::size_of_val(&address) as libc::socklen_t,
            )
        };
        if sent < 0 {
            return Err(io::Error::last_os_error());
        }
        Ok(())
    }

    /// Reads one packet, or fails with `WouldBlock`.
    pub fn receive(&self, buffer: &mut [u8]) -> io::Result<usize> {
        rustix::io::read(&self.fd, buffer).map_err(io::Error::from)
    }

    pub fn into_fd(self) -> OwnedFd {
        self.fd
    }

    pub fn fd(&self) -> &OwnedFd {
        &self.fd
    }

    fn address(&self, mac: Mac) -> libc::sockaddr_ll {
        // SAFETY: sockaddr_ll is plain data for which all zeroes is a valid value.
        let mut address: libc::sockaddr_ll = unsafe { mem::zeroed() };
        address.sll_family = libc::AF_PACKET as u16;
        address.sll_protocol = self.protocol.to_be();
        address.sll_ifindex = self.link_index as i32;
        address.sll_halen = mac.len() as u8;
        address.sll_addr[..mac.len()].copy_from_slice(&mac);
        address
    }
}

#[cfg(test)]
mod tests {
    use std::os::fd::IntoRawFd;

    #[test]
    fn inherited_descriptors_are_closed_without_close_range() {
        rhapsody_test_support::old_kernel::run_alone(&[], || {
            let fd = std::fs::File::open("/dev/null").unwrap().into_raw_fd();
            super::close_inherited();
            assert!(std::fs::read_link(format!("/proc/self/fd/{fd}")).is_err());
        });
    }
}
