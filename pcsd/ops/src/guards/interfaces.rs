//! Finds the addresses whose interface pcsd has to look up.

use super::Change;
use crate::resource::tree;
use rhapsody_cib::{Cib, mounts, ties};

impl<'a> Change<'a> {
    /// The id and the `nic` of each new address whose agent compares that name with the kernel's. Without
    /// `cidr_netmask`, the agent takes the name from the routes.
    pub fn added_interfaces(&self) -> Vec<(&'a str, &'a str)> {
        self.added(|cib: &'a Cib| {
            let interface = |address| {
                let parameter = |name| mounts::parameter(cib, address, name);
                let nic = parameter("nic").filter(|_| parameter("cidr_netmask").is_some())?;
                (tree::agent_of(cib, address) == "ocf:heartbeat:IPaddr2")
                    .then_some((cib.attr(address, "id")?, nic))
            };
            ties::primitives(cib)
                .filter(|it| cib.attr(*it, "type") == Some("IPaddr2"))
                .filter_map(interface)
                .collect()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_new_interface_of_the_original_agent_is_looked_up() {
        let cib = |provider: &str, nic: &str| {
            let text = format!(
                "<cib><configuration><resources><primitive id='vip' class='ocf' provider='{provider}' type='IPaddr2'>\
                 <instance_attributes><nvpair name='nic' value='{nic}'/><nvpair name='cidr_netmask' value='24'/>\
                 </instance_attributes></primitive></resources></configuration></cib>"
            );
            Cib::parse(&text).unwrap()
        };
        let (old, new, ours) =
            (cib("heartbeat", "eth0"), cib("heartbeat", "enp0s3"), cib("rhapsody", "enp0s3"));
        assert_eq!(Change::new(&old, &new, 0).added_interfaces(), [("vip", "enp0s3")]);
        assert_eq!(Change::new(&new, &new, 0).added_interfaces(), []);
        assert_eq!(Change::new(&old, &ours, 0).added_interfaces(), []);
    }
}
