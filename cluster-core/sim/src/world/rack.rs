//! The fence devices of a run, and the two power supplies that each of its machines has.

use super::{Event, World};
use crate::checks::Checks;
use crate::tally::Fault;
use std::fmt::Write as _;

/// What there is to fence with: by default one switch that every machine reaches.
#[derive(Debug, Clone)]
pub struct Rack {
    pub devices: Vec<Device>,
    /// Of a topology: each names the devices that are all needed.
    pub levels: &'static [&'static str],
}

#[derive(Debug, Clone, Default)]
pub struct Device {
    pub id: &'static str,
    /// The power supplies that hang on it.
    pub feeds: &'static [usize],
    /// The only machine that reaches it.
    pub only_from: Option<usize>,
    /// It lets machines in to what they share.
    pub unfences: bool,
    pub disabled: bool,
    /// It answers so long after it has done its work.
    pub late_ms: u64,
    /// It does its work so much later.
    pub slow_ms: u64,
    /// It answers its monitor, and fails when it is needed.
    pub broken: bool,
    /// The machine that it cannot switch on.
    pub keeps_out: Option<usize>,
    /// After so long it says that it cannot.
    pub keeps_out_ms: u64,
    /// Without the storage agents do this there, whatever they are asked: they fail, or hang.
    pub blinds: Option<Fault>,
    /// It switches off, and says that it has failed.
    pub denies: bool,
    /// It refuses a call while another is logged in, and has a recurring monitor.
    pub one_login: bool,
    /// `pcmk_*`.
    pub options: Vec<(&'static str, &'static str)>,
}

impl Default for Rack {
    fn default() -> Rack {
        Rack { devices: vec![Device { id: "fence", feeds: &[0, 1], ..Device::default() }], levels: &[] }
    }
}

impl Rack {
    /// A machine is without power only while both are off.
    pub fn two_switches() -> Rack {
        let switch = |id, feeds| Device { id, feeds, ..Device::default() };
        Rack {
            devices: vec![switch("switch-a", &[0]), switch("switch-b", &[1])],
            levels: &["switch-a,switch-b"],
        }
    }

    /// A switch before the storage, which every machine can work, also one that is fabric-fenced.
    pub fn storage() -> Rack {
        let options = vec![("pcmk_reboot_action", "off")];
        Rack {
            devices: vec![Device { id: "san", unfences: true, options, ..Device::default() }],
            levels: &[],
        }
    }

    /// The one switch, with a habit.
    pub fn one(habit: impl FnOnce(&mut Device)) -> Rack {
        let mut rack = Rack::default();
        if let Some(device) = rack.devices.first_mut() {
            habit(device);
        }
        rack
    }

    /// For `<resources>`.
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
    /// A device does its work.
    pub(super) fn switch(&mut self, m: usize, feeds: &[usize], action: &str) {
        if feeds.is_empty() {
            let (shut_out, now) = (action != "on", self.now);
            self.machines[m].shut_out = shut_out;
            if shut_out {
                // What it still runs does no harm.
                self.checks.lied_about(m, now);
            }
            return self.say(m, || format!("STORAGE {}", if shut_out { "off" } else { "on" }));
        }
        if action == "on" {
            self.plug(m, feeds);
            return;
        }
        if self.checks.spared.contains(&m) && self.machines[m].process.is_none() {
            Checks::fail(self, format!("S11: n{} is fenced, and has not begun or has left in order", m + 1));
        }
        for supply in feeds {
            self.machines[m].supplies[*supply] = false;
        }
        let dead = self.machines[m].supplies == [false; 2];
        if dead {
            self.power_off(m, "fenced");
        }
        if action == "off" {
            return;
        }
        if dead {
            self.plug(m, feeds);
        } else {
            let feeds = feeds.to_vec();
            self.later(300, move |world| world.plug(m, &feeds));
        }
    }

    fn plug(&mut self, m: usize, feeds: &[usize]) {
        for supply in feeds {
            self.machines[m].supplies[*supply] = true;
        }
        if !self.machines[m].powered && !feeds.is_empty() {
            let back = self.rng.between(1500, 4000);
            self.after(back, Event::Boot { m });
        }
    }
}
