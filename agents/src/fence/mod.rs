//! `fence_rhapsody_lab`: powers a node of a lab (`rhapsody lab up`) off and on.
//!
//! The lab's supervisor plays the role of a BMC. It listens on a socket that every node can reach, even with its
//! network down. Each request and response is one line: `off n2` -> `ok off`, `status n2` -> `ok on`, `list` ->
//! `ok n1 n2`, or else `error TEXT`. The agent reports success only after the supervisor has confirmed it.
//!
//! The modules `api` and `options` are shared with the fence agents in `glue`.

pub mod api;
mod metadata;
pub mod options;

use std::fmt;
use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use api::{OFF, OK, Outcome};
use options::Options;
use rhapsody_host::Paths;

const DEFAULT_SOCKET: &str = "/run/rhapsody-lab/supervisor.sock";
const IO_TIMEOUT: Duration = Duration::from_secs(20);
const RESPONSE_BYTES_MAX: u64 = 4096;
/// A longer `delay` is cut to this.
const DELAY_MAX_S: u64 = 3600;

const HELP: &str = "\
usage: fence_rhapsody_lab [-o ACTION] [-n NODE] [--socket=PATH] [--delay=SECONDS]
Without arguments, options are read from stdin as key=value lines: action, plug, socket, delay.
Actions: reboot (default), off, on, status, list, list-status, monitor, validate-all, metadata
";

pub fn main(args: &[String]) -> u8 {
    api::main(args, run)
}

fn run(options: &Options) -> Outcome {
    let default_socket = Paths::from_env().at(DEFAULT_SOCKET).to_string_lossy().into_owned();
    let supervisor = Supervisor { socket: options.get("socket").unwrap_or(&default_socket) };
    match options.action() {
        "metadata" => print!("{}", metadata::TEXT),
        "version" => println!("fence_rhapsody_lab {}", env!("CARGO_PKG_VERSION")),
        "help" => print!("{HELP}"),
        // The cluster passes a target only when it fences, so validation must not require one.
        "monitor" | "validate-all" => drop(supervisor.nodes()?),
        "list" => supervisor.nodes()?.iter().for_each(|node| println!("{node},")),
        "list-status" => {
            for node in supervisor.nodes()? {
                println!("{node},,{}", supervisor.power_state(&node)?);
            }
        }
        "status" => return print_status(&supervisor, options.plug()?),
        "on" => change_power(options, |plug| supervisor.set_power(plug, Power::On))?,
        "off" => change_power(options, |plug| supervisor.set_power(plug, Power::Off))?,
        "reboot" => change_power(options, |plug| supervisor.reboot(plug))?,
        other => {
            return Err(format!(
                "there is no action {other}; there are on, off, reboot, status, list, list-status, \
                 monitor, validate-all and metadata"
            ));
        }
    }
    Ok(OK)
}

fn print_status(supervisor: &Supervisor<'_>, plug: &str) -> Outcome {
    match supervisor.power_state(plug)? {
        Power::On => {
            println!("Status: ON");
            Ok(OK)
        }
        Power::Off => {
            println!("Status: OFF");
            Ok(OFF)
        }
    }
}

/// Waits for the configured `delay`, calls `switch` with the target node, and prints the success.
fn change_power(options: &Options, switch: impl FnOnce(&str) -> Result<(), String>) -> Result<(), String> {
    let plug = options.plug()?;
    if let Some(delay) = options.get("delay") {
        let seconds: u64 = delay.parse().map_err(|_| format!("delay={delay} is not a number of seconds"))?;
        std::thread::sleep(Duration::from_secs(seconds.min(DELAY_MAX_S)));
    }
    switch(plug)?;
    println!("Success: {plug} {}", options.action());
    Ok(())
}

/// The power state of a node. It is displayed as the word that the supervisor's protocol uses.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Power {
    On,
    Off,
}

impl fmt::Display for Power {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Power::On => "on",
            Power::Off => "off",
        })
    }
}

/// A client of the lab's supervisor.
struct Supervisor<'a> {
    socket: &'a str,
}

impl Supervisor<'_> {
    fn nodes(&self) -> Result<Vec<String>, String> {
        Ok(self.request("list")?.split_ascii_whitespace().map(str::to_owned).collect())
    }

    fn power_state(&self, plug: &str) -> Result<Power, String> {
        match self.request(&format!("status {plug}"))?.as_str() {
            "on" => Ok(Power::On),
            "off" => Ok(Power::Off),
            other => Err(format!("the lab reports the state {other}, neither on nor off")),
        }
    }

    /// Powers the node off and on. It is fenced once it is off, so failing to power it on again is only a warning.
    fn reboot(&self, plug: &str) -> Result<(), String> {
        self.set_power(plug, Power::Off)?;
        if let Err(reason) = self.set_power(plug, Power::On) {
            eprintln!("WARNING: {plug} is off, but did not come on again: {reason}");
        }
        Ok(())
    }

    /// Switches the power, and then confirms the new state with a separate request.
    fn set_power(&self, plug: &str, new_state: Power) -> Result<(), String> {
        self.request(&format!("{new_state} {plug}"))?;
        match self.power_state(plug)? {
            state if state == new_state => Ok(()),
            state => Err(format!("{plug} is {state} after the request to power it {new_state}")),
        }
    }

    /// Sends one line over a new connection, and returns the response without its `ok`.
    fn request(&self, line: &str) -> Result<String, String> {
        let path = self.socket;
        let io_error =
            |error: std::io::Error| format!("no response from the lab's supervisor at {path}: {error}");
        let mut stream = UnixStream::connect(path).map_err(|error| {
            format!("cannot reach the lab's supervisor at {path}: {error}; is this a node of a lab?")
        })?;
        stream.set_read_timeout(Some(IO_TIMEOUT)).map_err(io_error)?;
        stream.set_write_timeout(Some(IO_TIMEOUT)).map_err(io_error)?;
        stream.write_all(format!("{line}\n").as_bytes()).map_err(io_error)?;
        let mut response = String::new();
        BufReader::new(stream.take(RESPONSE_BYTES_MAX)).read_line(&mut response).map_err(io_error)?;
        match response.trim_end().split_once(' ') {
            Some(("ok", rest)) => Ok(rest.to_owned()),
            Some(("error", text)) => Err(text.to_owned()),
            _ => Err(format!("the lab's supervisor responded with {response:?}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::net::UnixListener;
    use std::thread::JoinHandle;

    /// Whether the mock acts on `on` and `off`, or only acknowledges them.
    #[derive(Clone, Copy, PartialEq)]
    enum Switch {
        Working,
        Stuck,
    }

    /// A supervisor that can switch the node n2.
    struct Mock {
        socket: String,
        thread: JoinHandle<Vec<String>>,
    }

    impl Mock {
        fn start(switch: Switch) -> Mock {
            let temp = tempfile::tempdir().unwrap();
            let path = temp.path().join("socket");
            let listener = UnixListener::bind(&path).unwrap();
            let thread = std::thread::spawn(move || {
                let requests = serve(&listener, switch);
                temp.close().unwrap();
                requests
            });
            Mock { socket: path.to_string_lossy().into_owned(), thread }
        }

        /// Removes the socket, and returns the requests that were received.
        fn stop(self) -> Vec<String> {
            UnixStream::connect(&self.socket).unwrap().write_all(b"end\n").unwrap();
            self.thread.join().unwrap()
        }
    }

    fn serve(listener: &UnixListener, switch: Switch) -> Vec<String> {
        let mut state = "on".to_owned();
        let mut requests = Vec::new();
        for stream in listener.incoming() {
            let mut stream = stream.unwrap();
            let mut line = String::new();
            BufReader::new(&stream).read_line(&mut line).unwrap();
            let line = line.trim().to_owned();
            let response = match line.split(' ').collect::<Vec<_>>()[..] {
                ["end"] => break,
                ["list"] => "ok n1 n2".into(),
                ["status", "n2"] => format!("ok {state}"),
                [new_state @ ("on" | "off"), "n2"] => {
                    if switch == Switch::Working {
                        state = new_state.to_owned();
                    }
                    format!("ok {state}")
                }
                _ => "error there is no such node".into(),
            };
            requests.push(line);
            writeln!(stream, "{response}").unwrap();
        }
        requests
    }

    /// Runs the agent with options that are separated by spaces.
    fn run_agent(socket: &str, options: &str) -> Outcome {
        let stdin = format!("socket={socket}\n{}", options.replace(' ', "\n"));
        run(&Options::read(&[], stdin.as_bytes()).unwrap())
    }

    #[test]
    fn a_reboot_confirms_off_before_switching_on() {
        let mock = Mock::start(Switch::Working);
        assert_eq!(run_agent(&mock.socket, "action=reboot port=n2"), Ok(OK));
        assert_eq!(mock.stop(), ["off n2", "status n2", "on n2", "status n2"]);
    }

    #[test]
    fn a_node_that_is_off_shows_in_the_status_but_not_in_the_monitor() {
        let mock = Mock::start(Switch::Working);
        assert_eq!(run_agent(&mock.socket, "action=off plug=n2"), Ok(OK));
        assert_eq!(run_agent(&mock.socket, "action=status nodename=n2"), Ok(OFF));
        assert_eq!(run_agent(&mock.socket, "action=monitor"), Ok(OK));
        mock.stop();
    }

    #[test]
    fn an_unknown_or_missing_target_fails() {
        let mock = Mock::start(Switch::Working);
        assert!(run_agent(&mock.socket, "action=off plug=n9").unwrap_err().contains("no such node"));
        assert!(run_agent(&mock.socket, "action=off").unwrap_err().contains("plug"));
        mock.stop();
    }

    #[test]
    fn a_switch_without_effect_fails() {
        let mock = Mock::start(Switch::Stuck);
        let error = run_agent(&mock.socket, "action=off plug=n2").unwrap_err();
        assert!(error.contains("n2 is on after"), "{error}");
        mock.stop();
    }

    #[test]
    fn an_unreachable_supervisor_fails() {
        let mock = Mock::start(Switch::Working);
        let socket = mock.socket.clone();
        mock.stop();
        let error = run_agent(&socket, "action=off plug=n2").unwrap_err();
        assert!(error.contains("cannot reach"), "{error}");
    }
}
