//! Fence devices by the names that cluster-glue had for them (`stonith:external/ipmi`, ...), so that a
//! configuration of that time works. What its plugins did is done by the fence agent of today where there
//! is one. `fence_sbd` and `fence_watchdog` are built on the same frame.

mod helper;
pub mod installed;
mod ipmi;
mod meatware;
mod metadata;
mod sbd;

use crate::fence::options::Options;
use metadata::Parameter;

const OK: u8 = 0;
const FAILED: u8 = 1;

/// One of them.
struct Plugin {
    name: &'static str,
    about: &'static str,
    parameters: &'static [Parameter],
    /// Which parameter names the machines that it fences; empty if `act` lists them.
    hosts: &'static str,
    /// Does an action to a machine, or says why not.
    act: fn(&str, &Options) -> Result<u8, String>,
}

pub fn ipmi(args: Vec<String>) -> u8 {
    main(&ipmi::PLUGIN, &args)
}

pub fn helper(args: Vec<String>) -> u8 {
    main(&helper::PLUGIN, &args)
}

pub fn meatware(args: Vec<String>) -> u8 {
    main(&meatware::PLUGIN, &args)
}

pub fn fence_sbd(args: Vec<String>) -> u8 {
    main(&sbd::FENCE_SBD, &args)
}

pub fn external_sbd(args: Vec<String>) -> u8 {
    main(&sbd::EXTERNAL_SBD, &args)
}

pub fn fence_watchdog(args: Vec<String>) -> u8 {
    main(&sbd::FENCE_WATCHDOG, &args)
}

fn main(plugin: &Plugin, args: &[String]) -> u8 {
    let done = Options::read(args, std::io::stdin().lock()).and_then(|options| run(plugin, &options));
    done.unwrap_or_else(|text| {
        eprintln!("Error: {text}");
        FAILED
    })
}

fn run(plugin: &Plugin, options: &Options) -> Result<u8, String> {
    match options.action() {
        "metadata" => {
            print!("{}", metadata::text(plugin));
            Ok(OK)
        }
        "list" if !plugin.hosts.is_empty() => {
            hosts(plugin, options)?.for_each(|host| println!("{host},"));
            Ok(OK)
        }
        "validate-all" => {
            let missing = plugin.parameters.iter().find(|p| p.required && options.get(p.name).is_none());
            missing.map_or(Ok(OK), |p| Err(format!("{} needs the parameter {}", plugin.name, p.name)))
        }
        // The word of that time.
        "reset" => (plugin.act)("reboot", options),
        action => (plugin.act)(action, options),
    }
}

fn hosts<'a>(plugin: &Plugin, options: &'a Options) -> Result<impl Iterator<Item = &'a str>, String> {
    let hosts = options.get(plugin.hosts).ok_or_else(|| format!("{} is not set", plugin.hosts))?;
    Ok(hosts.split([' ', ',', '\t']).filter(|host| !host.is_empty()))
}

fn no_action(plugin: &Plugin, action: &str) -> String {
    format!("{} has no action {action}", plugin.name)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ask(plugin: &Plugin, words: &str) -> Result<u8, String> {
        run(plugin, &Options::read(&[], words.replace(';', "\n").as_bytes()).unwrap())
    }

    #[test]
    fn what_is_missing_is_named() {
        for plugin in [&ipmi::PLUGIN, &helper::PLUGIN, &meatware::PLUGIN] {
            assert!(ask(plugin, "action=validate-all").unwrap_err().contains(plugin.hosts));
            assert!(ask(plugin, "action=list").is_err());
            assert!(ask(plugin, "action=fly").is_err());
            assert!(metadata::text(plugin).contains(&format!("name=\"{}\"", plugin.hosts)));
        }
        assert_eq!(ask(&meatware::PLUGIN, "action=validate-all;hostlist=n1 n2"), Ok(OK));
    }

    #[test]
    fn a_machine_that_answers_is_left_to_the_next_device() {
        let ask =
            |words: &str| ask(&helper::PLUGIN, &format!("action=reset;hostlist=n2;nodename=n2;{words}"));
        // Whoever runs what matters does not wait before he leaves it to the next device.
        let lives = ask("dead_check_target=127.0.0.1;standby_check_command=true").unwrap_err();
        assert!(lives.contains("127.0.0.1"), "{lives}");
        assert!(ask("standby_check_command=true").is_err(), "nothing was asked");
    }
}
