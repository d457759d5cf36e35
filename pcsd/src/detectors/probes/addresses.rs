//! Finds the addresses of services that are on this node although the cluster has them on another.
//!
//! An agent may report a stop that it has not done, for example while the interface is down.

use rhapsody_readiness::{Candidate, Layout};
use rhapsody_reports::conditions::{Condition, Kind};
use std::net::IpAddr;

/// `present` are the addresses that this node had both before and after `layout` was read, so that a move in between
/// gives no finding. `resources` may include those that must not run here.
pub fn findings(here: &str, layout: &Layout, resources: &[Candidate], present: &[IpAddr]) -> Vec<Condition> {
    let finding = |resource: &Candidate| {
        let id = &resource.id;
        let address: IpAddr = layout.addresses.get(id)?.parse().ok()?;
        let active = layout.active.get(id)?.first()?;
        // With `lvs_support`, the agent keeps the address on the loopback interface of the other nodes.
        let is_shared =
            !resource.is_single || resource.parameters.iter().any(|(name, _)| name == "lvs_support");
        let is_expected = layout
            .addresses
            .iter()
            .any(|(other, text)| text.parse() == Ok(address) && layout.runs_on(other, here));
        (present.contains(&address) && !is_shared && !is_expected).then(|| {
            let text =
                format!("The address {address} of {id} is on {here} too, although it belongs on {active}");
            let fix = format!("find it on {here} with 'ip address', and remove it with 'ip address del'");
            Kind::AddressTwice.says(text).of(id).on(here).fix(fix)
        })
    };
    resources.iter().filter_map(finding).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_scheduler::config::Agent;

    #[test]
    fn an_address_is_reported_only_where_the_cluster_has_not_put_it() {
        let agent = Agent { class: "ocf".into(), provider: Some("heartbeat".into()), name: "IPaddr2".into() };
        let vip = [Candidate {
            id: "vip".to_owned(),
            agent,
            parameters: Vec::new(),
            meta: Vec::new(),
            is_single: true,
        }];
        let mut layout = Layout::default();
        layout.addresses.insert("vip".to_owned(), "192.0.2.7".to_owned());
        layout.active.insert("vip".to_owned(), vec!["n1".to_owned()]);
        let present = ["192.0.2.7".parse().unwrap()];
        assert_eq!(findings("n2", &layout, &vip, &present)[0].id(), "address-twice@vip@n2");
        assert!(
            findings("n1", &layout, &vip, &present).is_empty()
                && findings("n2", &layout, &vip, &[]).is_empty()
        );
    }
}
