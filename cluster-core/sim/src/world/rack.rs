//! The fence devices of a run, and the two power supplies that each of its machines has.

use super::{Event, World};
use crate::checks::Checks;
use crate::tally::Fault;
use std::fmt::Write as _;

/// The fence devices. The default is one power switch that every machine reaches.
#[derive(Debug, Clone)]
pub struct Rack {
    pub devices: Vec<Device>,
    /// The levels of the fencing topology. Each lists the devices that must all succeed.
    pub levels: &'static [&'static str],
}

/// One fence device and its faults.
#[derive(Debug, Clone, Default)]
pub struct Device {
    pub id: &'static str,
    /// The power supplies that it switches.
    pub feeds: &'static [usize],
    /// The only machine that reaches it.
    pub only_from: Option<usize>,
    /// It provides unfencing, which gives machines access to shared storage.
    pub unfences: bool,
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

    /// The devices as XML for `<resources>`.
    pub(super) fn resources(&self) -> String {
        let mut xml = String::new();
        for device in &self.devices {
            let id = device.id;
            let pair = |name: &str, value: &str| {
                format!("<nvpair id=\"{id}-{name}\" name=\"{name}\" value=\"{value}\"/>")
            };
            let mut params: String = device.options.iter().map(|(name, value)| pair(name, value)).collect();
            if !params.contains("pcmk_host_list") {
                params += &format!("<nvpair id=\"{id}-l\" name=\"pcmk_host_check\" value=\"none\"/>");
            }
            if device.late_ms > 0 {
                params += &(pair("pcmk_reboot_timeout", "60s") + &pair("pcmk_on_timeout", "60s"));
            }
            let mut meta = String::new();
            if device.unfences {
                meta += &pair("provides", "unfencing");
            }
            meta += &pair("power-check", "true");
            if device.disabled {
                meta += &pair("target-role", "Stopped");
            }
            meta = format!("<meta_attributes id=\"{id}-m\">{meta}</meta_attributes>");
            if device.one_login {
                meta += &format!(
                    "<operations><op id='{id}-o' name='monitor' interval='3s' timeout='20s'/></operations>"
                );
            }
            let _ = write!(
                xml,
                "<primitive id=\"{id}\" class=\"stonith\" type=\"fence_sim\"><instance_attributes id=\"{id}-i\">{params}</instance_attributes>{meta}</primitive>"
            );
        }
        xml
    }

    /// `<fencing-topology>`, if there is one.
    pub(super) fn topology(&self, nodes: usize) -> String {
        if self.levels.is_empty() {
            return String::new();
        }
        let mut levels = String::new();
        for i in 1..=nodes {
            for (index, devices) in (1..).zip(self.levels) {
                let _ = write!(
                    levels,
                    "<fencing-level id=\"l{i}-{index}\" target=\"n{i}\" index=\"{index}\" devices=\"{devices}\"/>"
                );
            }
        }
        format!("<fencing-topology>{levels}</fencing-topology>")
    }

    pub(super) fn device(&self, id: &str) -> Option<&Device> {
        self.devices.iter().find(|device| device.id == id)
    }

    pub(super) fn reaches(&self, m: usize, id: &str) -> bool {
        self.device(id).is_none_or(|device| device.only_from.is_none_or(|only| only == m))
    }
}

impl World {
    /// Applies a device's action to machine `m`.
    pub(super) fn switch(&mut self, m: usize, feeds: &[usize], action: &str) {
        if feeds.is_empty() {
            let (fabric_fenced, now) = (action != "on", self.now);
            self.machines[m].fabric_fenced = fabric_fenced;
            if fabric_fenced {
                // Services that still run there are harmless without the storage, so S1 must ignore them.
                self.checks.mark_falsely_fenced(m, now);
            }
            return self.log_line(m, || format!("STORAGE {}", if fabric_fenced { "off" } else { "on" }));
        }
        if action == "on" {
            self.restore_supplies(m, feeds);
            return;
        }
        if self.checks.must_not_be_fenced.contains(&m) && self.machines[m].process.is_none() {
            Checks::fail(
                self,
                format!("S11: n{} is fenced, although it never started or has left cleanly", m + 1),
            );
        }
        for supply in feeds {
            self.machines[m].supplies[*supply] = false;
        }
        let is_unpowered = self.machines[m].supplies == [false; 2];
        if is_unpowered {
            self.power_off(m, "fenced");
        }
        if action == "off" {
            return;
        }
        if is_unpowered {
            self.restore_supplies(m, feeds);
        } else {
            let feeds = feeds.to_vec();
            self.later(300, move |world| world.restore_supplies(m, &feeds));
        }
    }

    fn restore_supplies(&mut self, m: usize, feeds: &[usize]) {
        for supply in feeds {
            self.machines[m].supplies[*supply] = true;
        }
        if !self.machines[m].powered && !feeds.is_empty() {
            let boot_ms = self.rng.between(1500, 4000);
            self.after(boot_ms, Event::Boot { m });
        }
    }
}
