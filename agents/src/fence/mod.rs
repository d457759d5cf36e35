//! `fence_rhapsody_lab`: powers a node of a lab (`rhapsody lab up`) off and on.
//!
//! The lab's supervisor plays the role of a BMC. It listens on a socket that every node can reach, even with its
//! network down. Each request and response is one line: `off n2` -> `ok off`, `status n2` -> `ok on`, `list` ->
//! `ok n1 n2`, or else `error TEXT`. The agent reports success only after the supervisor has confirmed it.

mod metadata;
pub mod options;

use std::io::{BufRead, BufReader, Read, Write};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use options::Options;

const SOCKET: &str = "/run/rhapsody-lab/supervisor.sock";
const IO_TIMEOUT: Duration = Duration::from_secs(20);
const RESPONSE_BYTES_MAX: u64 = 4096;
const DELAY_MAX_S: u64 = 3600;

const OK: u8 = 0;
const FAILED: u8 = 1;
/// The exit code of `status` for a node that is off.
const OFF: u8 = 2;

pub fn main(args: Vec<String>) -> u8 {
    let options = match Options::read(&args, std::io::stdin().lock()) {
        Ok(options) => options,
        Err(text) => return report_error(&text),
    };
    match run(&options) {
        Ok(code) => code,
        Err(text) => report_error(&text),
    }
}

fn report_error(text: &str) -> u8 {
    eprintln!("Error: {text}");
    FAILED
}

fn run(options: &Options) -> Result<u8, String> {
    let action = options.action();
    match action {
        "metadata" => {
            print!("{}", metadata::TEXT);
            return Ok(OK);
        }
        "version" => {
            println!("fence_rhapsody_lab {}", env!("CARGO_PKG_VERSION"));
            return Ok(OK);
        }
        "help" => {
            print!("{}", options::HELP);
            return Ok(OK);
        }
        _ => {}
    }
    let lab = Supervisor(options.get("socket").unwrap_or(SOCKET));
    match action {
        "monitor" => lab.request("list").map(|_| OK),
        "list" | "list-status" => {
            for node in lab.request("list")?.split_ascii_whitespace() {
                match action {
                    "list" => println!("{node},"),
                    _ => println!("{node},,{}", lab.request(&format!("status {node}"))?),
                }
            }
            Ok(OK)
        }
        // The cluster passes a target only when it fences, so validation must not require one.
        "validate-all" => lab.request("list").map(|_| OK),
        "status" => match lab.request(&format!("status {}", options.plug()?))?.as_str() {
            "on" => {
                println!("Status: ON");
                Ok(OK)
            }
            "off" => {
                println!("Status: OFF");
                Ok(OFF)
            }
            other => Err(format!("the lab answered {other}, neither on nor off")),
        },
        "on" | "off" | "reboot" => {
            let plug = options.plug()?;
            if let Some(delay) = options.get("delay") {
                let seconds: u64 =
                    delay.parse().map_err(|_| format!("delay={delay} is not a number of seconds"))?;
                std::thread::sleep(Duration::from_secs(seconds.min(DELAY_MAX_S)));
            }
            if action != "on" {
                lab.power(plug, "off")?;
            }
            if action != "off"
                && let Err(text) = lab.power(plug, "on")
            {
                // A reboot has fenced the node once it is off. Failing to power it on again is only a warning.
                if action == "on" {
                    return Err(text);
                }
                eprintln!("WARNING: {plug} is off, but did not come on again: {text}");
            }
            println!("Success: {plug} {action}");
            Ok(OK)
        }
        other => Err(format!(
            "there is no action {other}; there are on, off, reboot, status, list, list-status, \
             monitor, validate-all and metadata"
        )),
    }
}

/// The lab's supervisor, by the path of its socket.
struct Supervisor<'a>(&'a str);

impl Supervisor<'_> {
    /// Switches the power, and then confirms the new state with a separate status request.
    fn power(&self, plug: &str, wanted_state: &str) -> Result<(), String> {
        self.request(&format!("{wanted_state} {plug}"))?;
        match self.request(&format!("status {plug}"))? {
            state if state == wanted_state => Ok(()),
            state => Err(format!("{plug} is {state} after it was told to go {wanted_state}")),
        }
    }

    fn request(&self, line: &str) -> Result<String, String> {
        let path = self.0;
        let io_error = |e: std::io::Error| format!("no answer from the lab's supervisor at {path}: {e}");
        let mut stream = UnixStream::connect(path).map_err(|e| {
            format!("cannot reach the lab's supervisor at {path}: {e}; is this a node of a lab?")
        })?;
        let io_timeout = Some(IO_TIMEOUT);
        stream.set_read_timeout(io_timeout).map_err(io_error)?;
        stream.set_write_timeout(io_timeout).map_err(io_error)?;
        stream.write_all(format!("{line}\n").as_bytes()).map_err(io_error)?;
        let mut response = String::new();
        BufReader::new(stream.take(RESPONSE_BYTES_MAX)).read_line(&mut response).map_err(io_error)?;
        match response.trim_end().split_once(' ') {
            Some(("ok", rest)) => Ok(rest.to_owned()),
            Some(("error", text)) => Err(text.to_owned()),
            _ => Err(format!("the lab's supervisor answered {response:?}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::net::UnixListener;

    fn options(words: &str) -> Options {
        Options::read(&[], words.replace(' ', "\n").as_bytes()).unwrap()
    }

    /// Starts a mock supervisor for node n2. With `ignores_switch`, it acknowledges `on` and `off` without acting.
    fn supervisor(ignores_switch: bool) -> (String, std::thread::JoinHandle<Vec<String>>) {
        let temp = tempfile::tempdir().unwrap();
        let path = temp.path().join("socket");
        let listener = UnixListener::bind(&path).unwrap();
        let text = path.to_string_lossy().into_owned();
        let thread = std::thread::spawn(move || {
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
                    [order @ ("on" | "off"), "n2"] => {
                        if !ignores_switch {
                            state = order.to_owned();
                        }
                        format!("ok {state}")
                    }
                    _ => "error there is no such node".into(),
                };
                requests.push(line);
                writeln!(stream, "{response}").unwrap();
            }
            temp.close().unwrap();
            requests
        });
        (text, thread)
    }

    fn end(path: &str, thread: std::thread::JoinHandle<Vec<String>>) -> Vec<String> {
        UnixStream::connect(path).unwrap().write_all(b"end\n").unwrap();
        thread.join().unwrap()
    }

    #[test]
    fn a_reboot_confirms_off_before_switching_on() {
        let (path, thread) = supervisor(false);
        let o = |w: &str| options(&format!("socket={path} {w}"));
        assert_eq!(run(&o("action=reboot port=n2")), Ok(OK));
        assert_eq!(run(&o("action=off plug=n2")), Ok(OK));
        assert_eq!(run(&o("action=status nodename=n2")), Ok(OFF));
        assert_eq!(run(&o("action=monitor")), Ok(OK));
        assert!(run(&o("action=off plug=n9")).unwrap_err().contains("no such node"));
        assert!(run(&o("action=off")).unwrap_err().contains("plug"));
        let requests = end(&path, thread);
        assert_eq!(requests[..4], ["off n2", "status n2", "on n2", "status n2"]);
    }

    #[test]
    fn a_switch_without_effect_fails() {
        let (path, thread) = supervisor(true);
        let text = run(&options(&format!("socket={path} action=off plug=n2"))).unwrap_err();
        assert!(text.contains("n2 is on after"), "{text}");
        end(&path, thread);
        let text = run(&options(&format!("socket={path} action=off plug=n2"))).unwrap_err();
        assert!(text.contains("cannot reach"), "{text}");
    }
}
