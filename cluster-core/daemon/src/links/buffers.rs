//! The size of the links' socket buffers.

use rustix::net::sockopt;
use std::net::UdpSocket;

/// The size of each socket's receive buffer, and of its send buffer.
const BYTES: usize = 2 << 20;

/// Requests buffers of [`BYTES`], and returns whether the socket has got them. The plain options are silently capped
/// by `net.core.rmem_max` and `wmem_max`; the forcing ones are not, but need CAP_NET_ADMIN.
pub fn enlarge(socket: &UdpSocket) -> bool {
    let _ = sockopt::set_socket_recv_buffer_size_force(socket, BYTES)
        .or_else(|_| sockopt::set_socket_recv_buffer_size(socket, BYTES));
    let _ = sockopt::set_socket_send_buffer_size_force(socket, BYTES)
        .or_else(|_| sockopt::set_socket_send_buffer_size(socket, BYTES));
    // The kernel reports twice the size that it was given.
    let sizes = [sockopt::socket_recv_buffer_size(socket), sockopt::socket_send_buffer_size(socket)];
    sizes.into_iter().all(|size| size.is_ok_and(|size| size >= 2 * BYTES))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn buffers_exceed_the_system_limit_where_that_is_permitted() {
        let bind = || UdpSocket::bind("127.0.0.1:0").unwrap();
        let is_permitted = sockopt::set_socket_recv_buffer_size_force(bind(), BYTES).is_ok();
        let limit = |name: &str| -> Option<usize> {
            std::fs::read_to_string(format!("/proc/sys/net/core/{name}")).ok()?.trim().parse().ok()
        };
        match limit("rmem_max").min(limit("wmem_max")) {
            Some(limit) => assert_eq!(enlarge(&bind()), is_permitted || limit >= BYTES),
            None => assert!(enlarge(&bind()) || !is_permitted),
        }
    }

    #[test]
    fn without_the_capability_buffers_grow_up_to_the_system_limit() {
        rhapsody_test_support::old_kernel::run(&[], || {
            let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
            assert!(sockopt::set_socket_recv_buffer_size_force(&socket, BYTES).is_err());
            sockopt::set_socket_recv_buffer_size(&socket, 4096).unwrap();
            enlarge(&socket);
            assert!(sockopt::socket_recv_buffer_size(&socket).unwrap() > 2 * 4096);
        });
    }
}
