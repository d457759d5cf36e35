//! Describes the fence devices of a run. Each machine has two power supplies, numbered 0 and 1.

use crate::tally::Fault;

/// The fence devices. The default is one power switch that every machine reaches.
#[derive(Debug, Clone)]
pub struct Rack {
    pub devices: Vec<Device>,
    /// The levels of the fencing topology. Each lists the devices that must all succeed, separated by commas.
    pub levels: &'static [&'static str],
}

/// One fence device and its faults.
#[derive(Debug, Clone, Default)]
pub struct Device {
    /// The id of its resource.
    pub id: &'static str,
    /// The power supplies that it switches. A device without any controls the access to shared storage.
    pub feeds: &'static [usize],
    /// The only machine that reaches it.
    pub only_from: Option<usize>,
    /// It provides unfencing, which gives machines access to shared storage.
    pub unfences: bool,
    /// Its `target-role` is `Stopped`.
    pub disabled: bool,
    /// The delay between its action and its response.
    pub late_ms: u64,
    /// The delay before its action takes effect.
    pub slow_ms: u64,
    /// Its monitor succeeds, but its fencing actions fail.
    pub broken: bool,
    /// The machine for which `on` fails.
    pub on_fails_for: Option<usize>,
    /// The time until that failure is reported.
    pub on_failure_ms: u64,
    /// The fault of all agents on a machine without its storage: they fail, or hang.
    pub fault_without_storage: Option<Fault>,
    /// It switches off, but reports a failure.
    pub reports_failure: bool,
    /// It refuses a call while another is logged in, and has a recurring monitor.
    pub one_login: bool,
    /// Its `pcmk_*` parameters.
    pub options: Vec<(&'static str, &'static str)>,
}

impl Default for Rack {
    fn default() -> Rack {
        Rack { devices: vec![Device { id: "fence", feeds: &[0, 1], ..Device::default() }], levels: &[] }
    }
}

impl Rack {
    /// Two switches, each for one power supply. A machine loses power only while both are off.
    pub fn two_switches() -> Rack {
        let switch = |id, feeds| Device { id, feeds, ..Device::default() };
        Rack {
            devices: vec![switch("switch-a", &[0]), switch("switch-b", &[1])],
            levels: &["switch-a,switch-b"],
        }
    }

    /// A fabric switch in front of the storage. Every machine can operate it, including one that is fabric-fenced.
    pub fn storage() -> Rack {
        let options = vec![("pcmk_reboot_action", "off")];
        Rack {
            devices: vec![Device { id: "san", unfences: true, options, ..Device::default() }],
            levels: &[],
        }
    }

    /// The default switch, as modified by `configure`.
    pub fn one(configure: impl FnOnce(&mut Device)) -> Rack {
        let mut rack = Rack::default();
        if let Some(device) = rack.devices.first_mut() {
            configure(device);
        }
        rack
    }

    pub(super) fn device(&self, id: &str) -> Option<&Device> {
        self.devices.iter().find(|device| device.id == id)
    }

    /// Whether machine `m` can reach the device with this id.
    pub(super) fn reaches(&self, m: usize, id: &str) -> bool {
        self.device(id).is_none_or(|device| device.only_from.is_none_or(|only| only == m))
    }
}
