//! `cluster init`: sets up a cluster of this host alone.

use super::{addresses, own_entry, require_no_cluster};
use crate::commands::access::hosts;
use crate::commands::cluster::setup;
use crate::run::{Ctx, Done};
use rhapsody_inspect::network;
use rhapsody_ops::cluster::setup::Node;
use rhapsody_reports::messages;
use rhapsody_requests::cluster::Setup;
use rhapsody_requests::join::InitCluster;
use rhapsody_requests::wait::Wait;
use std::collections::BTreeMap;
use std::net::IpAddr;

pub async fn run(ctx: &Ctx, request: InitCluster) -> Done {
    require_no_cluster(ctx)?;
    let name = ctx.app.paths.host_name();
    let links = link_addresses(&request.addrs, &network::addresses(), crate::local::host_info::is_elsewhere)
        .map_err(|reason| ctx.stop(messages::request_refused(reason)))?;
    let host = own_entry(ctx, addresses::destinations(&addresses::of_pcsd(&ctx.app, links.clone())))?;
    hosts::distribute(ctx, &BTreeMap::from([(name.clone(), Some(host))])).await?;

    let setup = Setup {
        cluster_name: request.cluster_name.clone(),
        nodes: vec![Node { name: name.clone(), addrs: Some(links.iter().map(IpAddr::to_string).collect()) }],
        engine: request.engine,
        start: true,
        enable: true,
        wait: Wait::AsLongAsUsual,
        ..Setup::default()
    };
    let quiet = ctx.reporting_to(ctx.reports.with_separate_reports());
    let done = setup::run(&quiet, setup).await;
    ctx.report_all(super::problems(quiet.reports.list()));
    done.inspect(|()| ctx.info(messages::join_succeeded(&name, &request.cluster_name)))
}

/// The `given` addresses, or else the only one of the host's `own`. IPv6 counts only on a host without IPv4.
fn link_addresses(
    given: &[String],
    own: &[IpAddr],
    is_elsewhere: impl Fn(&str) -> bool,
) -> Result<Vec<IpAddr>, String> {
    let mut usable: Vec<IpAddr> = own.iter().copied().filter(|ip| !ip.is_loopback()).collect();
    let list = if usable.is_empty() {
        "none".to_owned()
    } else {
        usable.iter().map(IpAddr::to_string).collect::<Vec<_>>().join(", ")
    };
    if !given.is_empty() {
        let parse = |text: &String| {
            let ip = text.parse().ok().filter(|ip: &IpAddr| !ip.is_unspecified() && !is_elsewhere(text));
            ip.ok_or_else(|| format!("'{text}' is not an IP address of this host, which has: {list}"))
        };
        return given.iter().map(parse).collect();
    }
    if usable.iter().any(IpAddr::is_ipv4) {
        usable.retain(IpAddr::is_ipv4);
    }
    if usable.len() == 1 {
        return Ok(usable);
    }
    Err(format!("give the address for the cluster's traffic with addr=; this host has: {list}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn choose(given: &str, own: &str) -> Result<String, String> {
        let given: Vec<String> = given.split_whitespace().map(str::to_owned).collect();
        let ips: Vec<IpAddr> = own.split(' ').map(|ip| ip.parse().unwrap()).collect();
        link_addresses(&given, &ips, |address| !own.contains(address)).map(|links| format!("{links:?}"))
    }

    #[test]
    fn an_address_is_never_guessed() {
        assert_eq!(choose("", "127.0.0.1 192.0.2.1 2001:db8::1").unwrap(), "[192.0.2.1]");
        assert_eq!(choose("", "127.0.0.1 2001:db8::1").unwrap(), "[2001:db8::1]");
        assert_eq!(choose("192.0.2.2", "192.0.2.1 192.0.2.2").unwrap(), "[192.0.2.2]");
        assert!(choose("", "192.0.2.1 192.0.2.2").unwrap_err().ends_with("192.0.2.1, 192.0.2.2"));
        assert!(choose("", "127.0.0.1").unwrap_err().ends_with("none"));
        assert!(choose("192.0.2.9", "192.0.2.1").is_err() && choose("n1", "192.0.2.1").is_err());
    }
}
