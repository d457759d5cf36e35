//! `ocf:rhapsody:IPaddr2`: a virtual IPv4 or IPv6 address, over netlink.
//!
//! It has the parameters and exit codes of `ocf:heartbeat:IPaddr2`, and needs no shell. One difference is deliberate:
//! monitor and stop look for the address itself, not for the interface that the current routes would select. An address
//! is therefore found and removed even after the routes or the netmask have changed, and counts as active whatever its
//! prefix.

pub mod announce;
mod metadata;
mod netlink;
mod packet;
mod params;
mod raw;

use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags};

use crate::ocf::{Env, Exit, Failure, Outcome, refuse_unknown};
use crate::unimplemented;
use netlink::{AssignedAddress, Link, Netlink, NewAddress};
use packet::{Announcer, Prober};
use params::{AddressLocation, Params};

/// The longest wait for the kernel's duplicate address detection.
const DAD_TIMEOUT: Duration = Duration::from_secs(10);
const COLLISION_PROBES: u32 = 3;
const COLLISION_PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// The limit for `arp_count_refresh`.
const REFRESH_COUNT_MAX: u32 = 100;

pub fn run(action: &str, env: &Env) -> Outcome {
    match action {
        "meta-data" => {
            print!("{}", metadata::TEXT);
            Ok(Exit::Success)
        }
        "start" => start(env),
        "stop" => stop(env),
        "monitor" | "status" => monitor(env),
        "validate-all" => {
            refuse_unknown(env, "IPaddr2", params::NAMES)?;
            let params = Params::read(env)?;
            enter_namespace(env)?;
            if let Some(nic) = &params.nic {
                link_named(&mut open()?, nic)?;
            }
            Ok(Exit::Success)
        }
        _ => {
            Err(unimplemented("IPaddr2", action, "start, stop, monitor, status, validate-all and meta-data"))
        }
    }
}

fn start(env: &Env) -> Outcome {
    let params = Params::read(env)?;
    enter_namespace(env)?;
    let mut netlink = open()?;
    let (link, prefix) = choose_interface(&mut netlink, &params)?;
    let assigned = find_address(&mut netlink, params.ip)?;
    if !assigned.iter().any(|address| address.index == link.index) {
        if params.lvs_support {
            for address in assigned.iter().filter(|address| address.prefix == 32) {
                if is_loopback(&mut netlink, address)? {
                    netlink.remove_address(address).map_err(io_failure("cannot take the address off lo"))?;
                }
            }
        }
        if params.collision_check {
            check_collision(&params, &link)?;
        }
        if !link.up {
            netlink.set_up(link.index).map_err(io_failure(&format!("cannot bring {} up", link.name)))?;
        }
        add_address(&mut netlink, &params, &link, prefix)?;
    }
    wait_for_dad(&mut netlink, &params, &link)?;
    announce_address(env, &params, &link)?;
    Ok(Exit::Success)
}

fn stop(env: &Env) -> Outcome {
    // With invalid parameters the resource cannot have been started, so it counts as stopped.
    let Ok(location) = AddressLocation::read(env) else {
        return Ok(Exit::Success);
    };
    if enter_namespace(env).is_err() {
        return Ok(Exit::Success); // the address has disappeared with its namespace
    }
    let mut netlink = open()?;
    let links = active_on(&mut netlink, &location)?;
    for (assigned, link) in &links {
        announce::kill_sender(&announce::pid_file(&env.tmp_dir(), location.ip, &link.name));
        netlink
            .remove_address(assigned)
            .map_err(io_failure(&format!("cannot remove {} from {}", location.ip, link.name)))?;
    }
    if let Some((assigned, link)) = active_on(&mut netlink, &location)?.first() {
        return Err(Failure::generic(format!(
            "{} is still on {} after it was removed",
            assigned.ip, link.name
        )));
    }
    if !links.is_empty() && env.flag("flush_routes", false) {
        let file = match location.ip {
            IpAddr::V4(_) => "/proc/sys/net/ipv4/route/flush",
            IpAddr::V6(_) => "/proc/sys/net/ipv6/route/flush",
        };
        std::fs::write(file, "1").map_err(io_failure("cannot flush the routes"))?;
    }
    if !links.is_empty() && env.flag("lvs_support", false) {
        back_to_loopback(&mut netlink, location.ip)?;
    }
    Ok(Exit::Success)
}

fn monitor(env: &Env) -> Outcome {
    let location = AddressLocation::read(env)?;
    enter_namespace(env)?;
    let mut netlink = open()?;
    let links = active_on(&mut netlink, &location)?;
    let Some((assigned, link)) = links.first() else {
        if env.is_probe() {
            return Ok(Exit::NotRunning);
        }
        return Err(Failure::new(
            Exit::NotRunning,
            match &location.nic {
                Some(nic) => format!("{} is not on {nic}", location.ip),
                None => format!("{} is on no interface", location.ip),
            },
        ));
    };
    if assigned.dad_failed {
        return Err(Failure::generic(format!(
            "{} is on {}, but another machine has it too (duplicate address detection)",
            location.ip, link.name
        )));
    }
    let refresh = env.number("arp_count_refresh", 0)?;
    if refresh > 0
        && let Some(mac) = link.mac
    {
        let announcer =
            Announcer::open(link, location.ip, mac).map_err(io_failure("cannot open a packet socket"))?;
        for _ in 0..refresh.min(REFRESH_COUNT_MAX) {
            let _ = announcer.announce();
        }
    }
    Ok(Exit::Success)
}

/// Finds where the address is active: on the configured interface, or else on any interface. The loopback interface
/// then counts only for a loopback address, because `lvs_support` keeps stopped addresses there.
fn active_on(
    netlink: &mut Netlink,
    location: &AddressLocation,
) -> Result<Vec<(AssignedAddress, Link)>, Failure> {
    let mut active = Vec::new();
    for assigned in find_address(netlink, location.ip)? {
        let Some(link) =
            netlink.link_by_index(assigned.index).map_err(io_failure("cannot read the interfaces"))?
        else {
            continue;
        };
        let counts = match &location.nic {
            Some(nic) => *nic == link.name,
            None => !link.loopback || location.ip.is_loopback(),
        };
        if counts {
            active.push((assigned, link));
        }
    }
    Ok(active)
}

/// Chooses the interface and prefix length: from the parameters, or else from the best route to the address.
fn choose_interface(netlink: &mut Netlink, params: &Params) -> Result<(Link, u8), Failure> {
    let routes = netlink.routes_to(params.ip).map_err(io_failure("cannot read the routes"))?;
    let given = match &params.nic {
        Some(nic) => Some(link_named(netlink, nic)?),
        None => None,
    };
    let on_nic = |index: u32| given.as_ref().is_none_or(|l| l.index == index);
    // Only a directly connected route identifies the address's network; the default route does not.
    let network = routes.iter().find(|r| r.prefix > 0 && r.direct && on_nic(r.index));
    let best = network.or_else(|| routes.iter().find(|r| on_nic(r.index)));
    let Some(prefix) = params.prefix.or(network.map(|r| r.prefix)) else {
        return Err(Failure::generic(format!(
            "no directly connected network contains {}{}; give cidr_netmask{}",
            params.ip,
            given.map(|l| format!(" on {}", l.name)).unwrap_or_default(),
            if params.nic.is_none() { " and nic" } else { "" },
        )));
    };
    if let Some(link) = given {
        return Ok((link, prefix));
    }
    let link = match best {
        Some(route) => {
            netlink.link_by_index(route.index).map_err(io_failure("cannot read the interfaces"))?
        }
        None if params.ip.is_loopback() => {
            netlink.link_by_name("lo").map_err(io_failure("cannot read the interfaces"))?
        }
        None => None,
    };
    link.map(|l| (l, prefix)).ok_or_else(|| {
        Failure::generic(format!("no route leads to {}, so no interface can be chosen; give nic", params.ip))
    })
}

fn add_address(netlink: &mut Netlink, params: &Params, link: &Link, prefix: u8) -> Result<(), Failure> {
    let label = match &params.label {
        Some(label) if params.ip.is_ipv4() => Some(params::full_label(&link.name, label)?),
        _ => None,
    };
    let new = NewAddress {
        index: link.index,
        ip: params.ip,
        prefix,
        broadcast: params::broadcast(params.broadcast, params.ip, prefix),
        label,
        no_dad: params.no_dad && params.ip.is_ipv6(),
        no_prefix_route: params.no_prefix_route,
        preferred_s: params.preferred_s.filter(|_| params.ip.is_ipv6()),
    };
    match netlink.add_address(&new) {
        Err(e) if e.raw_os_error() != Some(libc::EEXIST) => {
            let context = format!("cannot add {}/{prefix} to {}", params.ip, link.name);
            Err(io_failure(&context)(e))
        }
        _ => Ok(()),
    }
}

/// Waits for duplicate address detection, because an IPv6 address is unusable until that has finished.
fn wait_for_dad(netlink: &mut Netlink, params: &Params, link: &Link) -> Result<(), Failure> {
    if params.ip.is_ipv4() || params.no_dad {
        return Ok(());
    }
    let deadline = Instant::now() + DAD_TIMEOUT;
    loop {
        let assigned = find_address(netlink, params.ip)?;
        let Some(on_link) = assigned.iter().find(|address| address.index == link.index) else {
            return Err(Failure::generic(format!(
                "{} vanished from {} while it was added",
                params.ip, link.name
            )));
        };
        if on_link.dad_failed {
            netlink.remove_address(on_link).map_err(io_failure("cannot remove the duplicate address"))?;
            return Err(Failure::generic(format!(
                "another machine on {} has {} already",
                link.name, params.ip
            )));
        }
        if !on_link.tentative || Instant::now() >= deadline {
            return Ok(());
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}

fn announce_address(env: &Env, params: &Params, link: &Link) -> Result<(), Failure> {
    let Some(mac) = link.mac.filter(|_| !link.loopback) else {
        if link.infiniband {
            eprintln!(
                "WARNING: {} is not announced on InfiniBand; the IPaddr2 of resource-agents can do that",
                params.ip
            );
        }
        return Ok(());
    };
    let announcer =
        Announcer::open(link, params.ip, mac).map_err(io_failure("cannot open a packet socket"))?;
    // Sending fails without a carrier. The background sender announces when the carrier returns.
    let _ = announcer.announce();
    let interval = Duration::from_millis(u64::from(params.arp_interval_ms));
    if !params.arp_background {
        for _ in 1..params.arp_count {
            std::thread::sleep(interval);
            let _ = announcer.announce();
        }
    }
    let config = announce::SenderConfig {
        index: link.index,
        ip: params.ip,
        count: if params.arp_background { params.arp_count } else { 1 },
        interval,
        file: announce::pid_file(&env.tmp_dir(), params.ip, &link.name),
    };
    // The address is up and has been announced once, so failing to start the sender is only a warning.
    if let Err(e) = announce::spawn(&config, announcer) {
        eprintln!("WARNING: {} is announced once only: {e}", params.ip);
    }
    Ok(())
}

/// Sends ARP probes for up to three seconds, and fails if another host has the address.
fn check_collision(params: &Params, link: &Link) -> Result<(), Failure> {
    let (IpAddr::V4(ip), Some(mac)) = (params.ip, link.mac) else {
        return Ok(());
    };
    let prober = Prober::open(link.index, ip, mac).map_err(io_failure("cannot open a packet socket"))?;
    let collision = |ip: Ipv4Addr, mac: [u8; 6]| {
        let mac = mac.map(|b| format!("{b:02x}")).join(":");
        Failure::generic(format!("{ip} is already used on {} by {mac}", link.name))
    };
    for _ in 0..COLLISION_PROBES {
        let _ = prober.send_probe();
        let deadline = Instant::now() + COLLISION_PROBE_INTERVAL;
        while let remaining = deadline.saturating_duration_since(Instant::now())
            && !remaining.is_zero()
        {
            announce::wait(&[PollFd::new(prober.fd(), PollFlags::IN)], remaining);
            if let Some(mac) = prober.read_owner() {
                return Err(collision(ip, mac));
            }
        }
    }
    Ok(())
}

/// For `lvs_support`: puts a stopped address on the loopback interface, where the node still accepts its traffic.
fn back_to_loopback(netlink: &mut Netlink, ip: IpAddr) -> Result<(), Failure> {
    let lo = link_named(netlink, "lo")?;
    let new = NewAddress {
        index: lo.index,
        ip,
        prefix: 32,
        broadcast: None,
        label: None,
        no_dad: false,
        no_prefix_route: false,
        preferred_s: None,
    };
    match netlink.add_address(&new) {
        Err(e) if e.raw_os_error() != Some(libc::EEXIST) => {
            Err(io_failure("cannot put the address on lo")(e))
        }
        _ => Ok(()),
    }
}

fn is_loopback(netlink: &mut Netlink, assigned: &AssignedAddress) -> Result<bool, Failure> {
    Ok(netlink
        .link_by_index(assigned.index)
        .map_err(io_failure("cannot read the interfaces"))?
        .is_some_and(|l| l.loopback))
}

fn link_named(netlink: &mut Netlink, name: &str) -> Result<Link, Failure> {
    netlink
        .link_by_name(name)
        .map_err(io_failure("cannot read the interfaces"))?
        .ok_or_else(|| Failure::configured(format!("there is no interface {name} on this node")))
}

fn find_address(netlink: &mut Netlink, ip: IpAddr) -> Result<Vec<AssignedAddress>, Failure> {
    netlink.find_address(ip).map_err(io_failure("cannot read the addresses"))
}

fn open() -> Result<Netlink, Failure> {
    Netlink::open().map_err(io_failure("cannot open a netlink socket"))
}

/// Moves this process into `network_namespace`, which must have been created by `ip netns add`.
fn enter_namespace(env: &Env) -> Result<(), Failure> {
    let Some(name) = env.get("network_namespace") else {
        return Ok(());
    };
    if name.contains('/') {
        return Err(Failure::configured(format!("network_namespace={name} is not a name")));
    }
    let path = format!("/run/netns/{name}");
    let file = std::fs::File::open(&path).map_err(|e| {
        Failure::new(Exit::Installed, format!("there is no network namespace {name} ({path}: {e})"))
    })?;
    rustix::thread::move_into_link_name_space(
        std::os::fd::AsFd::as_fd(&file),
        Some(rustix::thread::LinkNameSpaceType::Network),
    )
    .map_err(|e| io_failure(&format!("cannot enter network namespace {name}"))(e.into()))
}

/// Turns a system error into the exit code that fits it.
fn io_failure(context: &str) -> impl Fn(io::Error) -> Failure {
    move |e| {
        let exit = match e.kind() {
            io::ErrorKind::PermissionDenied => Exit::Permission,
            _ => Exit::Generic,
        };
        Failure::new(exit, format!("{context}: {e}"))
    }
}
