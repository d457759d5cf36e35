//! Gives each lab of plain processes a loopback network of its own, 127.77.N.0/24. Any user may bind its addresses.

use std::net::{Ipv4Addr, TcpListener};
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};

use anyhow::{Context, Result, bail};
use rhapsody_host::known_hosts::DEFAULT_PORT;

use crate::net;
use crate::state::State;

/// Moves the nodes to the first free network. Other labs, also of other users, avoid it while the returned socket is
/// open.
pub fn assign(state: &mut State) -> Result<UnixDatagram> {
    let mut last_error = String::new();
    for network in 0..=u8::MAX {
        match reserve(state, network) {
            Ok(reservation) => {
                for node in state.nodes.values_mut() {
                    node.address = node_address(network, node.number).to_string();
                }
                return Ok(reservation);
            }
            Err(e) => last_error = format!("{e:#}"),
        }
    }
    bail!(
        "no network of 127.77.0.0/16 is free ({last_error}); the loopback interface must be up, and no pcsd \
         may listen on all addresses of this machine"
    )
}

fn node_address(network: u8, number: u8) -> Ipv4Addr {
    Ipv4Addr::new(127, 77, network, net::node_host(number))
}

fn reserve(state: &State, network: u8) -> Result<UnixDatagram> {
    // An abstract socket has the same scope as the addresses, and leaves no file behind.
    let name = SocketAddr::from_abstract_name(format!("rhapsody-lab-127.77.{network}"))?;
    let reservation = UnixDatagram::bind_addr(&name).context("another lab has it")?;
    for node in state.nodes.values() {
        let address = node_address(network, node.number);
        TcpListener::bind((address, DEFAULT_PORT))
            .with_context(|| format!("cannot listen on {address}:{DEFAULT_PORT}"))?;
    }
    Ok(reservation)
}
