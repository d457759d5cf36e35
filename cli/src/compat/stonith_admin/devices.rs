//! Fence devices, asked from this node what switches nothing. Whom a device fences is found out by the same
//! rules as in the core (`node/src/fencing/devices.rs`).

use crate::compat::now;
use rhapsody_agents_catalog::{AgentName, Agents};
use rhapsody_agents_run::exec::{self, Command, End};
use rhapsody_agents_run::installed::{Installed, LIST_BYTES_MAX};
use rhapsody_agents_run::local_secrets;
use rhapsody_agents_run::surroundings::Surroundings;
use rhapsody_cib::{Cib, Element, RuleContext, Values, nvpair};
use rhapsody_host::Paths;

/// What `status` answers of a machine that the device knows, and that is off.
const OFF: i32 = 2;

pub struct Device {
    pub id: String,
    agent: AgentName,
    params: Values,
    timeout_ms: u64,
}

impl Device {
    /// Those that are not disabled.
    pub fn all(cib: &Cib, timeout_ms: u64) -> Vec<Device> {
        let context = RuleContext::at(now());
        let is_stopped = |e: Element| {
            let meta = nvpair::resolve(cib, e, "meta_attributes", &context);
            meta.get("target-role").is_some_and(|role| role.eq_ignore_ascii_case("stopped"))
        };
        let all = cib.resources().into_iter().flat_map(|resources| cib.descendants(resources));
        all.filter(|e| cib.name(*e) == "primitive" && cib.attr(*e, "class") == Some("stonith"))
            .filter(|e| !std::iter::successors(Some(*e), |e| cib.parent(*e)).any(is_stopped))
            .map(|e| Device {
                id: cib.attr(e, "id").unwrap_or_default().to_owned(),
                agent: AgentName::stonith(cib.attr(e, "type").unwrap_or_default()),
                params: nvpair::resolve(cib, e, "instance_attributes", &context),
                timeout_ms,
            })
            .collect()
    }

    fn param(&self, name: &str) -> Option<&str> {
        self.params.get(name).map(|value| value.as_str())
    }

    /// What `pcmk_host_map` says that the device calls a node.
    fn mapped(&self, node: &str) -> Option<&str> {
        let pairs = self.param("pcmk_host_map")?.split([';', ' ', '\t', '\n']);
        let mut pairs = pairs.filter_map(|pair| pair.split_once([':', '=']));
        pairs.find(|(name, _)| name.eq_ignore_ascii_case(node)).map(|(_, port)| port)
    }

    pub fn fences(&self, node: &str) -> bool {
        let can =
            |action| Installed::system().metadata(&self.agent).is_ok_and(|agent| agent.has_action(action));
        let list = self.param("pcmk_host_list");
        let check = self.param("pcmk_host_check").unwrap_or_else(|| match () {
            () if list.or(self.param("pcmk_host_map")).is_some() => "static-list",
            () if can("list") => "dynamic-list",
            () if can("status") => "status",
            () => "none",
        });
        let port = self.mapped(node).unwrap_or(node);
        let knows = || self.ask("status", Some(node)).is_ok();
        match check {
            "none" => true,
            "status" => knows(),
            "dynamic-list" => match self.targets() {
                Ok(targets) => targets.iter().any(|target| target.eq_ignore_ascii_case(port)),
                Err(_) => self.param("pcmk_host_check").is_none() && knows(),
            },
            _ => {
                self.mapped(node).is_some()
                    || names(list.unwrap_or_default()).any(|name| name.eq_ignore_ascii_case(node))
            }
        }
    }

    /// The machines that the device itself knows of.
    pub fn targets(&self) -> Result<Vec<String>, String> {
        Ok(names(&self.ask("list", None)?).map(str::to_owned).collect())
    }

    /// What the agent prints, or why it failed.
    pub fn ask(&self, action: &str, node: Option<&str>) -> Result<String, String> {
        let found = Installed::system().program(&self.agent);
        let (program, words) =
            found.ok_or_else(|| format!("{} is not installed on this node", self.agent))?;
        let paths = Paths::from_env();
        let temporary = paths.at("/run/resource-agents");
        let surroundings = Surroundings::find(&paths.run(), &paths.log(), temporary, paths.root());
        let mut params =
            self.params.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect();
        local_secrets::resolve(&surroundings.secrets, &self.id, &mut params)?;
        let resolved = |name: &str| params.get(name).map_or("", String::as_str).into();
        let params = self.params.keys().map(|name| (name.clone(), resolved(name))).collect();
        let mut command = Command::new(program).timeout_ms(self.timeout_ms);
        surroundings.give_to_fence_agent(&mut command);
        command.stdout_bytes_max = LIST_BYTES_MAX;
        command.args = words;
        command.stdin = Some(self.input(params, action, node));
        let finished = exec::run(&command);
        match finished.end {
            _ if finished.stdout.len() >= LIST_BYTES_MAX => {
                Err(format!("the answer to '{action}' is longer than {} MiB", LIST_BYTES_MAX >> 20))
            }
            End::Exited(code) if code == 0 || (code == OFF && action == "status") => Ok(finished.stdout),
            End::TimedOut => Err(format!("no answer to '{action}' within {} s", self.timeout_ms / 1000)),
            _ => Err(format!("'{action}' failed: {}", finished.stderr.trim())),
        }
    }

    fn input(&self, mut params: Values, action: &str, node: Option<&str>) -> String {
        // A configured action, also by its older name, would switch the machine.
        params.retain(|name, _| {
            !name.starts_with("pcmk_")
                && !matches!(name.as_str(), "action" | "option" | "provides" | "stonith-timeout")
        });
        if let Some(node) = node {
            params.insert("nodename".into(), node.into());
            let argument = self.param("pcmk_host_argument").unwrap_or("port");
            // Agents read `plug` and `port` into one option, and `dynamic` stands for the node.
            let is_argument = |name: &str| {
                name == argument || [name, argument].iter().all(|name| matches!(*name, "plug" | "port"))
            };
            params.retain(|name, value| {
                !(is_argument(name) && (value.is_empty() || value.eq_ignore_ascii_case("dynamic")))
            });
            if argument != "none" && !params.keys().any(|name| is_argument(name)) {
                params.insert(argument.into(), self.mapped(node).unwrap_or(node).into());
            }
        }
        // A line break would begin another parameter; and without an action agents reboot.
        let word = self.param(&format!("pcmk_{action}_action")).filter(|word| !word.contains('\n'));
        params.retain(|name, value| !name.contains(['\n', '=']) && !value.contains('\n'));
        params.insert("action".into(), word.unwrap_or(action).into());
        params.iter().map(|(name, value)| format!("{name}={value}\n")).collect()
    }
}

fn names(list: &str) -> impl Iterator<Item = &str> {
    list.split([' ', ',', ';', '\t', '\n']).filter(|name| !name.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn device(params: &[(&str, &str)]) -> Device {
        let params = params.iter().map(|(name, value)| ((*name).into(), (*value).into())).collect();
        Device { id: "f".into(), agent: AgentName::stonith("fence_none"), params, timeout_ms: 1000 }
    }

    #[test]
    fn lists_and_maps_say_whom_it_fences() {
        let both = device(&[("pcmk_host_list", "n1,N2"), ("pcmk_host_map", "n3:1,2;n4=n5")]);
        assert_eq!(["n2", "n3", "n4", "n5"].map(|node| both.fences(node)), [true, true, true, false]);
        assert!(!device(&[("pcmk_host_check", "dynamic-list")]).fences("n1"), "it does not answer");
    }

    #[test]
    fn a_question_never_switches() {
        let device = device(&[("action", "off"), ("x", "\naction=off"), ("pcmk_host_map", "n1:7")]);
        assert_eq!(
            device.input(device.params.clone(), "status", Some("n1")),
            "nodename=n1\nport=7\naction=status\n"
        );
    }

    #[test]
    fn the_status_is_that_of_the_configured_plug() {
        for (plug, want) in [("guest", "plug=guest\nnodename=n1\n"), ("dynamic", "nodename=n1\nport=n1\n")] {
            let device = device(&[("plug", plug)]);
            assert_eq!(
                device.input(device.params.clone(), "status", Some("n1")),
                format!("{want}action=status\n")
            );
        }
    }
}
