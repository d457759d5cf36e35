//! Options of a fence agent: `key=value` lines on stdin, or words of the command line.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read};

/// The limit on options read from stdin.
const STDIN_BYTES_MAX: u64 = 1 << 20;

/// An option of the command line that takes a value.
struct Flag {
    /// Empty if there is no short form.
    short: &'static str,
    long: &'static str,
    /// The option's name on stdin.
    name: &'static str,
}

const FLAGS: &[Flag] = &[
    Flag { short: "-o", long: "--action", name: "action" },
    Flag { short: "-n", long: "--plug", name: "plug" },
    Flag { short: "", long: "--socket", name: "socket" },
    Flag { short: "", long: "--delay", name: "delay" },
];

/// The values of the options, by their names on stdin.
#[derive(Debug, Default)]
pub struct Options(BTreeMap<String, String>);

impl Options {
    /// Reads the options from `args`, or from `stdin` if there are no arguments.
    pub fn read(args: &[String], stdin: impl Read) -> Result<Self, String> {
        let mut options = Options::default();
        if args.is_empty() {
            options.parse_stdin(stdin)?;
        } else {
            options.parse_args(args)?;
        }
        Ok(options)
    }

    /// The value of an option. An empty one counts as absent.
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str).filter(|value| !value.is_empty())
    }

    pub fn action(&self) -> &str {
        self.get("action").unwrap_or("reboot")
    }

    /// The node to act on. `nodename` is the fallback, because Pacemaker always passes the target's name in it.
    pub fn plug(&self) -> Result<&str, String> {
        self.get("plug")
            .or_else(|| self.get("port"))
            .or_else(|| self.get("nodename"))
            .ok_or_else(|| "no node was named; give plug=NODE (or -n NODE)".to_owned())
    }

    /// Reads `key=value` lines. Unknown names are not an error, because the cluster adds its own.
    fn parse_stdin(&mut self, stdin: impl Read) -> Result<(), String> {
        for line in BufReader::new(stdin.take(STDIN_BYTES_MAX)).lines() {
            let line = line.map_err(|error| format!("cannot read the options from stdin: {error}"))?;
            let line = line.trim();
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let Some((name, value)) = line.split_once('=') else {
                return Err(format!("the line {line:?} on stdin is not key=value"));
            };
            let name = match name.trim() {
                "option" => "action", // the legacy name
                name => name,
            };
            self.set(name, value.trim());
        }
        Ok(())
    }

    fn parse_args(&mut self, args: &[String]) -> Result<(), String> {
        let mut args = args.iter();
        while let Some(arg) = args.next() {
            match arg.as_str() {
                "-h" | "--help" => self.set("action", "help"),
                "-V" | "--version" => self.set("action", "version"),
                // Accepted as other fence agents do, but there is nothing more to print.
                "-v" | "--verbose" => {}
                _ => self.parse_flag(arg, &mut args)?,
            }
        }
        Ok(())
    }

    /// Parses `FLAG=VALUE`, or a `FLAG` whose value is the next of the `remaining` arguments.
    fn parse_flag(&mut self, arg: &str, remaining: &mut std::slice::Iter<'_, String>) -> Result<(), String> {
        let (spelling, attached_value) = match arg.split_once('=') {
            Some((spelling, value)) => (spelling, Some(value)),
            None => (arg, None),
        };
        let Some(flag) =
            FLAGS.iter().find(|flag| !spelling.is_empty() && [flag.short, flag.long].contains(&spelling))
        else {
            return Err(format!("unknown option {arg}; see --help"));
        };
        let value = attached_value.or_else(|| remaining.next().map(String::as_str));
        self.set(flag.name, value.ok_or_else(|| format!("{arg} needs a value"))?);
        Ok(())
    }

    fn set(&mut self, name: &str, value: &str) {
        self.0.insert(name.to_owned(), value.to_owned());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_argument_is_no_flag() {
        let error = Options::read(&["=x".to_owned()], std::io::empty()).err().unwrap();
        assert!(error.starts_with("unknown option"), "{error}");
    }

    #[test]
    fn stdin_and_arguments_give_the_same_options() {
        let stdin = "# comment\naction=off\n port = n2 \nunknown=1\n";
        let lines = Options::read(&[], stdin.as_bytes()).unwrap();
        let words = ["-o", "off", "--plug=n2"].map(str::to_owned);
        let words = Options::read(&words, std::io::empty()).unwrap();
        for options in [lines, words] {
            assert_eq!(options.action(), "off");
            assert_eq!(options.plug(), Ok("n2"));
        }
    }

    #[test]
    fn the_action_has_a_default_but_the_plug_has_none() {
        let options = Options::read(&[], std::io::empty()).unwrap();
        assert_eq!(options.action(), "reboot");
        assert!(options.plug().is_err());
    }

    #[test]
    fn bad_options_are_named() {
        let read = |arg: &str| Options::read(&[arg.to_owned()], std::io::empty()).unwrap_err();
        assert!(read("--fly").contains("--fly"));
        assert!(read("-o").contains("value"));
        assert!(Options::read(&[], "nonsense".as_bytes()).is_err());
    }
}
