//! Opens the listening sockets, with errors that say what to correct.

use crate::app::App;
use crate::auth::{self, accounts};
use crate::local::settings::Settings;
use anyhow::{Context, anyhow, bail};
use rustix::io::Errno;
use rustix::net::{self, AddressFamily, SocketFlags, SocketType, sockopt};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::fd::OwnedFd;
use std::os::unix::fs::PermissionsExt;
use tokio::net::{TcpListener, UnixListener};

/// The number of connections that the kernel queues until they are accepted.
const BACKLOG: i32 = 256;

/// Listens on the configured addresses, or on all if there are none.
pub fn tcp(settings: &Settings) -> anyhow::Result<Vec<TcpListener>> {
    if let Some(reason) = &settings.site.local_only {
        tracing::error!("only the local socket is served; see 'rhapsody-pcsd site-settings': {reason}");
        return Ok(Vec::new());
    }
    let port = settings.port;
    if !settings.addresses.is_empty() {
        return settings.addresses.iter().map(|address| listen((*address, port).into())).collect();
    }
    let mut listeners = vec![listen((Ipv4Addr::UNSPECIFIED, port).into())?];
    match listen((Ipv6Addr::UNSPECIFIED, port).into()) {
        Ok(listener) => listeners.push(listener),
        // A host without IPv6 is served over IPv4 only.
        Err(error) if is_family_unavailable(&error) => {}
        Err(error) => return Err(error),
    }
    Ok(listeners)
}

fn is_family_unavailable(error: &anyhow::Error) -> bool {
    error
        .downcast_ref::<Errno>()
        .is_some_and(|errno| matches!(*errno, Errno::AFNOSUPPORT | Errno::ADDRNOTAVAIL))
}

fn listen(address: SocketAddr) -> anyhow::Result<TcpListener> {
    let family = if address.is_ipv4() { AddressFamily::INET } else { AddressFamily::INET6 };
    let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
    let socket = net::socket_with(family, SocketType::STREAM, flags, None)?;
    sockopt::set_socket_reuseaddr(&socket, true)?;
    if address.is_ipv6() {
        sockopt::set_ipv6_v6only(&socket, true)?;
    }
    bind(&socket, address).map_err(|errno| bind_error(errno, address))?;
    net::listen(&socket, BACKLOG).map_err(|errno| listen_error(errno, address))?;
    Ok(TcpListener::from_std(std::net::TcpListener::from(socket))?)
}

/// Binds a socket, even to an address that this host does not have. That may appear later: from DHCP, after duplicate
/// address detection, or as a resource of the cluster.
fn bind(socket: &OwnedFd, address: SocketAddr) -> Result<(), Errno> {
    match net::bind(socket, &address) {
        Err(Errno::ADDRNOTAVAIL) if !address.ip().is_unspecified() => {
            tracing::warn!(
                "{} is not an address of this host yet; if it is wrong, correct 'addresses' in pcsd.toml or \
                 PCSD_BIND_ADDR",
                address.ip()
            );
            sockopt::set_ip_freebind(socket, true)?;
            net::bind(socket, &address)
        }
        result => result,
    }
}

fn bind_error(errno: Errno, address: SocketAddr) -> anyhow::Error {
    let (ip, port) = (address.ip(), address.port());
    match errno {
        Errno::ADDRINUSE => anyhow!(
            "port {port} of {ip} is in use by another program (pcsd, or a second rhapsody-pcsd?); stop it or \
             set another 'port' in pcsd.toml"
        ),
        Errno::ADDRNOTAVAIL if !ip.is_unspecified() => {
            anyhow!("{ip} is not an address of this host; correct 'addresses' in pcsd.toml")
        }
        _ => other_error(errno, address),
    }
}

fn listen_error(errno: Errno, address: SocketAddr) -> anyhow::Error {
    let (ip, port) = (address.ip(), address.port());
    match errno {
        // With `SO_REUSEADDR`, two sockets can bind the same port, and only the first can listen.
        Errno::ADDRINUSE => anyhow!(
            "port {port} of {ip} is in use by another program; stop it or set another 'port' in pcsd.toml"
        ),
        _ => other_error(errno, address),
    }
}

fn other_error(errno: Errno, address: SocketAddr) -> anyhow::Error {
    anyhow::Error::new(errno).context(format!("cannot listen on {address}"))
}

/// Listens on the local socket, which is open to root and to the members of haclient.
pub fn unix(app: &App) -> anyhow::Result<UnixListener> {
    let path = app.paths.pcsd_socket();
    if let Some(directory) = path.parent() {
        // An earlier release may have made it under a strict umask.
        std::fs::create_dir_all(directory)
            .and_then(|()| std::fs::set_permissions(directory, std::fs::Permissions::from_mode(0o755)))
            .with_context(|| format!("cannot make {}", directory.display()))?;
    }
    if std::os::unix::net::UnixStream::connect(&path).is_ok() {
        bail!("another rhapsody-pcsd serves {}; stop it first", path.display());
    }
    let _ = std::fs::remove_file(&path);
    let listener =
        UnixListener::bind(&path).with_context(|| format!("cannot make the socket {}", path.display()))?;
    let group = accounts::group_id(auth::GROUP).unwrap_or_else(|error| {
        tracing::error!("only root can use {} until pcsd is restarted: {error}", path.display());
        None
    });
    let is_root = rustix::process::geteuid().is_root();
    // A user namespace may not have the group. Only root can use the socket then.
    let has_group = group.is_some() && (!is_root || std::os::unix::fs::chown(&path, None, group).is_ok());
    let mode = if has_group { 0o660 } else { 0o600 };
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode))?;
    Ok(listener)
}

#[cfg(test)]
mod tests {
    #[tokio::test]
    async fn listens_on_an_address_that_the_host_does_not_have_yet() {
        let listener = super::listen("192.0.2.77:0".parse().unwrap()).unwrap();
        assert_eq!(listener.local_addr().unwrap().ip().to_string(), "192.0.2.77");
    }
}
