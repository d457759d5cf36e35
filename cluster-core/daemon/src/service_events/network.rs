//! Reports changes of the addresses and interfaces that a resource's parameters name.
//!
//! Netlink only wakes the thread, which then compares states. So an overflow of the socket loses nothing.

use super::source::{Report, Source, is_readable};
use crate::links::interfaces;
use rustix::net::netdevice::index_to_name;
use std::collections::BTreeMap;
use std::fs::{self, DirEntry};
use std::net::IpAddr;
use std::os::fd::{AsFd, BorrowedFd};
use std::time::{Duration, Instant};

/// `IFNAMSIZ`, without the terminating NUL.
const INTERFACE_NAME_BYTES_MAX: usize = 15;
/// The pause between two readings of the state, which bounds the work for a flapping interface.
const PAUSE: Duration = Duration::from_millis(20);

/// The part of the network that the value of a parameter names.
pub enum Subject {
    Address(IpAddr),
    /// A value that may be the name of an interface.
    Interface(String),
}

impl Subject {
    /// An address may have a prefix length, as in `192.0.2.1/24`.
    pub fn parse(value: &str) -> Option<Subject> {
        if let Ok(address) = value.split('/').next()?.parse() {
            return Some(Subject::Address(address));
        }
        let is_name = value.len() <= INTERFACE_NAME_BYTES_MAX && !value.contains(['/', ' ']);
        is_name.then(|| Subject::Interface(value.to_owned()))
    }
}

#[derive(Default)]
struct State {
    /// Each address with the name of its interface.
    addresses: BTreeMap<IpAddr, String>,
    /// The interfaces that are up and have a carrier.
    connected: Vec<String>,
}

impl State {
    fn read(socket: impl AsFd) -> Option<State> {
        let locals = interfaces::locals().ok()?.into_iter();
        let addresses =
            locals.filter_map(|local| Some((local.address, index_to_name(&socket, local.interface).ok()?)));
        Some(State { addresses: addresses.collect(), connected: connected_interfaces() })
    }

    /// Describes the change of the subject, if there is one. An address also changes with the carrier of its interface.
    fn change_since(&self, before: &State, subject: &Subject) -> Option<String> {
        let interface = match subject {
            Subject::Interface(name) => name,
            Subject::Address(address) => {
                let name = before.addresses.get(address)?;
                if self.addresses.get(address) != Some(name) {
                    return Some(format!("address {address} was removed from {name}"));
                }
                name
            }
        };
        match (before.connected.contains(interface), self.connected.contains(interface)) {
            (true, false) => Some(format!("{interface} lost its carrier")),
            // Agents such as ethmonitor publish the state in an attribute.
            (false, true) => Some(format!("{interface} has a carrier again")),
            _ => None,
        }
    }
}

fn connected_interfaces() -> Vec<String> {
    let has_carrier = |interface: &DirEntry| {
        fs::read(interface.path().join("carrier")).is_ok_and(|text| text.starts_with(b"1"))
    };
    let entries = fs::read_dir("/sys/class/net").into_iter().flatten().flatten();
    entries.filter(has_carrier).filter_map(|interface| interface.file_name().into_string().ok()).collect()
}

#[derive(Default)]
pub struct Network {
    /// The subjects of each resource.
    watches: BTreeMap<String, Vec<Subject>>,
    /// It is opened with the first watch.
    socket: Option<netlink_sys::Socket>,
    state: State,
}

impl Source for Network {
    const THREAD_NAME: &'static str = "watch-network";
    type Target = Vec<Subject>;

    fn watch(&mut self, resource: String, subjects: Vec<Subject>) {
        self.watches.insert(resource, subjects);
        if self.socket.is_none() {
            self.socket = interfaces::watch().ok();
            self.state = self.socket.as_ref().and_then(State::read).unwrap_or_default();
        }
    }

    fn forget(&mut self, resource: &str) {
        self.watches.remove(resource);
    }

    fn check(&mut self, report: &Report) -> Option<Instant> {
        let socket = self.socket.as_ref().filter(|socket| is_readable(socket))?;
        interfaces::drain(socket);
        let before = std::mem::replace(&mut self.state, State::read(socket)?);
        for (resource, subjects) in &self.watches {
            if let Some(change) =
                subjects.iter().find_map(|subject| self.state.change_since(&before, subject))
            {
                report(resource, change);
            }
        }
        std::thread::sleep(PAUSE);
        None
    }

    fn descriptors(&self) -> Vec<BorrowedFd<'_>> {
        self.socket.iter().map(AsFd::as_fd).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_parameter_follows_its_address_and_interface() {
        // eth0 has the address, and only the interface `connected` has a carrier.
        let state = |address: &str, connected: &str| State {
            addresses: [(address.parse().unwrap(), "eth0".into())].into(),
            connected: vec![connected.into()],
        };
        let before = state("fd00::1", "eth0");
        for (value, after, expected) in [
            ("FD00:0::1/64", state("fd00::2", "eth0"), Some("address fd00::1 was removed from eth0")),
            ("fd00::1", state("fd00::1", "eth1"), Some("eth0 lost its carrier")),
            ("eth1", state("fd00::1", "eth1"), Some("eth1 has a carrier again")),
            ("eth0", state("fd00::2", "eth0"), None),
            ("192.0.2.1", state("fd00::2", "eth1"), None),
        ] {
            assert_eq!(after.change_since(&before, &Subject::parse(value).unwrap()).as_deref(), expected);
        }
    }
}
