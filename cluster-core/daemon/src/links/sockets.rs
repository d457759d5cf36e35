//! Binds one UDP socket for each link of this node.

use super::buffers;
use super::handle::{Addresses, State};
use rhapsody_node::NodeId;
use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;

/// Fails if another program has bound one of this node's addresses.
pub fn check_free(id: NodeId, addresses: &Addresses) -> io::Result<()> {
    let local = addresses.get(&id).cloned().unwrap_or_default();
    let mut sockets: Vec<Option<Arc<UdpSocket>>> = local.iter().map(|_| None).collect();
    open_missing(&local, &mut sockets, &mut State::default())
}

/// Opens the missing sockets. An address that is in use is an error. An absent address is not, because it may appear
/// later. Sets [`State::small_buffers`] if a socket does not get the requested buffers.
pub(super) fn open_missing(
    local: &[Option<SocketAddr>],
    sockets: &mut [Option<Arc<UdpSocket>>],
    state: &mut State,
) -> io::Result<()> {
    let mut result = Ok(());
    for (link, address) in local.iter().enumerate() {
        let (Some(slot @ None), Some(address)) = (sockets.get_mut(link), address) else { continue };
        match UdpSocket::bind(address) {
            Ok(socket) => {
                socket.set_nonblocking(true)?;
                state.small_buffers |= !buffers::enlarge(&socket);
                *slot = Some(Arc::new(socket));
            }
            Err(error) if error.kind() == io::ErrorKind::AddrInUse => {
                let text = format!("{address} (udp) is in use by another program; is Corosync running?");
                result = Err(io::Error::new(error.kind(), text));
            }
            Err(_) => {}
        }
    }
    result
}
