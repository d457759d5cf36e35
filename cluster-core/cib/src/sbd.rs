//! Reads the settings for fencing with sbd: the devices that use its shared disks, and `stonith-watchdog-timeout`.
//!
//! The agents of those devices write a message to a disk, and report success after a fixed time, whether or not the
//! target has read it. Each node therefore publishes which disks its sbd daemon reads, and a device can only fence a
//! node that reads one of the device's disks.

use crate::{Cib, ClusterOptions, duration, nvpair};
use rhapsody_xml::Element;

/// Node attribute with every path of the disks that sbd reads on that node, separated by `;`. An embedded watchdog
/// also separates the disks by `;;`, and begins each with its configured path.
pub const DISKS_ATTRIBUTE: &str = "#sbd-disks";
/// Advice for a node on which sbd reads no disk.
pub const ADVICE: &str = "Run 'rhapsody stonith sbd enable' with the same disks, and restart the cluster";
/// Node attribute that says why the node's watchdog does not fit the cluster's settings.
pub const MISFIT_ATTRIBUTE: &str = "#watchdog-misfit";
/// The agent of the pseudo device that represents fencing by `stonith-watchdog-timeout`. It is never run to fence.
pub const WATCHDOG_AGENT: &str = "fence_watchdog";
/// The id of the watchdog pseudo device, if none is configured.
pub const WATCHDOG_DEVICE: &str = "watchdog";
/// The current and the former name of one property.
const WATCHDOG_TIMEOUT_PROPERTIES: [&str; 2] = ["fencing-watchdog-timeout", "stonith-watchdog-timeout"];
/// The parameters that name the disks: of `fence_sbd` and of `external/sbd`.
const DISK_PARAMETERS: [&str; 3] = ["devices", "device", "sbd_device"];

/// A fence device that uses sbd's shared disks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Device {
    pub id: String,
    /// Empty if the agent takes the disks from sbd's own configuration.
    pub disks: Vec<String>,
}

impl Device {
    /// `None` for a device with any other agent.
    pub fn new<'a>(
        id: &str,
        agent: &str,
        parameters: impl Iterator<Item = (&'a str, &'a str)>,
    ) -> Option<Device> {
        let lists = parameters.filter(|(name, _)| DISK_PARAMETERS.contains(name));
        let disks =
            lists.flat_map(|(_, list)| list.split([',', ';'])).map(str::trim).filter(|disk| !disk.is_empty());
        is_sbd(agent).then(|| Device { id: id.to_owned(), disks: disks.map(str::to_owned).collect() })
    }

    /// Whether a node with this value of [`DISKS_ATTRIBUTE`] receives the device's messages.
    pub fn is_read_by(&self, attribute: Option<&str>) -> bool {
        let is_device_disk = |path: &str| self.disks.is_empty() || self.disks.iter().any(|disk| disk == path);
        attribute.is_some_and(|paths| paths.split(';').any(is_device_disk))
    }
}

/// The value of `stonith-watchdog-timeout`: the minimum time after which a lost node counts as reset by its watchdog.
/// Returns `None` if watchdog fencing is off. A negative value asks to compute the time from the watchdog's own
/// timeout, and is returned as 0.
pub fn watchdog_wait_ms(cib: &Cib, now: i64) -> Option<u64> {
    parse_wait_ms(ClusterOptions::at(cib, now).configured(WATCHDOG_TIMEOUT_PROPERTIES[0])?)
}

/// As [`watchdog_wait_ms`], for every value that rules can put into effect, each with its `name=value`.
pub fn watchdog_waits(cib: &Cib) -> Vec<(String, u64)> {
    let mut waits = Vec::new();
    for name in WATCHDOG_TIMEOUT_PROPERTIES {
        for value in ClusterOptions::possible_values(cib, name) {
            if let Some(wait_ms) = parse_wait_ms(value) {
                waits.push((format!("{name}={}", value.escape_debug()), wait_ms));
            }
        }
    }
    waits
}

fn parse_wait_ms(value: &str) -> Option<u64> {
    let negative = value.trim().strip_prefix('-');
    let ms = duration::parse_ms(negative.unwrap_or(value)).filter(|ms| *ms > 0)?;
    Some(if negative.is_some() { 0 } else { ms })
}

/// Whether this fence agent writes to sbd's shared disks.
pub fn is_sbd(agent: &str) -> bool {
    matches!(agent, "fence_sbd" | "external/sbd")
}

/// The sbd devices of a CIB, with the disks of all their parameter sets.
pub fn devices(cib: &Cib) -> Vec<Device> {
    let resources = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    resources
        .filter(|e| cib.name(*e) == "primitive")
        .filter_map(|primitive| read_device(cib, primitive))
        .collect()
}

/// Returns `None` unless the primitive is an sbd device. The parameters of its template count too.
fn read_device(cib: &Cib, primitive: Element) -> Option<Device> {
    let template = cib.template_of(primitive);
    let agent = cib.attr(template.unwrap_or(primitive), "type").filter(|agent| is_sbd(agent))?;
    let mut parameters = Vec::new();
    for owner in std::iter::once(primitive).chain(template) {
        let blocks: Vec<Element> = cib.children_named(owner, "instance_attributes").collect();
        for block in nvpair::by_precedence(cib, &blocks, None) {
            nvpair::values_of(cib, block, &mut |name, value| parameters.push((name, value)));
        }
    }
    Device::new(cib.attr(primitive, "id")?, agent, parameters.into_iter())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_negative_wait_is_computed_and_zero_is_none() {
        let waits = ["10", "PT10S", "-1", "-5s", "0s", "-0", "soon"].map(parse_wait_ms);
        assert_eq!(waits, [Some(10_000), Some(10_000), Some(0), Some(0), None, None, None]);
    }

    #[test]
    fn a_device_is_read_where_sbd_watches_one_of_its_disks() {
        let cib = Cib::parse(
            "<cib><configuration><resources>
               <template id='t' class='stonith' type='fence_sbd'>
                 <instance_attributes id='i'>
                   <nvpair id='p' name='devices' value='/dev/a, /dev/b'/>
                 </instance_attributes>
               </template>
               <primitive id='two-disks' template='t'/>
               <primitive id='other' class='stonith' type='fence_xvm'/>
               <clone id='c'><primitive id='any-disk' class='stonith' type='external/sbd'/></clone>
             </resources></configuration></cib>",
        )
        .unwrap();
        let [two_disks, any_disk] = &devices(&cib)[..] else { panic!("{:?}", devices(&cib)) };
        assert!(two_disks.is_read_by(Some("/dev/x;/dev/b")) && any_disk.is_read_by(Some("/dev/x")));
        assert!(
            !two_disks.is_read_by(Some("/dev/x"))
                && !two_disks.is_read_by(None)
                && !any_disk.is_read_by(None)
        );
    }
}
