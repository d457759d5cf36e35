//! `crm_master` and `crm_standby`: `crm_attribute` with a fixed attribute name.

use super::args::{Arg, Args, NO_LETTER, Opt, VERSION};
use super::exit::{Exit, Outcome, Problem};
use super::store::Store;
use super::{attributes, crm_attribute};

/// The options of both tools. The names without a letter are those of Pacemaker 1.0, which agents still use.
const COMMON_OPTIONS: &[Opt] = &[
    ('G', "query", Arg::No),
    (NO_LETTER, "get-value", Arg::No),
    ('v', "update", Arg::Yes),
    (NO_LETTER, "attr-value", Arg::Yes),
    ('D', "delete", Arg::No),
    (NO_LETTER, "delete-attr", Arg::No),
    ('i', "id", Arg::Yes),
    (NO_LETTER, "attr-id", Arg::Yes),
    ('q', "quiet", Arg::No),
    ('Q', "Quiet", Arg::No),
    ('V', "verbose", Arg::No),
    ('N', "node", Arg::Yes),
    ('U', "uname", Arg::Yes),
    ('l', "lifetime", Arg::Yes),
    ('h', "help", Arg::No),
    VERSION,
];

/// The options that were given, except `excluded`, as arguments of `crm_attribute`.
fn forwarded_options(args: &Args, excluded: &[&str]) -> Vec<String> {
    let passed = args.in_order.iter().filter(|(name, _)| !excluded.contains(name));
    passed
        .map(|(name, value)| value.as_ref().map_or(format!("--{name}"), |value| format!("--{name}={value}")))
        .collect()
}

/// Runs `crm_attribute` on the promotion score of the calling agent's resource.
pub fn crm_master(words: &[String]) -> Outcome {
    let args = Args::parse(&[COMMON_OPTIONS, &[('r', "resource", Arg::Yes)]].concat(), words)?;
    if args.has("help") {
        say!("Usage: crm_master [-N NODE] [-r RESOURCE] [-l reboot|forever] -G | -v VALUE | -D");
        return Ok(Exit::Ok);
    }
    let resource = args.value("resource").map(str::to_owned);
    let resource = resource.or_else(|| std::env::var("OCF_RESOURCE_INSTANCE").ok()).unwrap_or_default();
    if resource.is_empty() {
        return Err(Problem::usage(
            "crm_master must be called from an OCF resource agent, or with -r RESOURCE",
        ));
    }
    // Unlike with `crm_attribute --promotion`, the score is permanent by default. A later `--lifetime` overrides that.
    let fixed = vec![format!("--promotion={resource}"), "--lifetime=forever".to_owned()];
    crm_attribute::run(&[fixed, forwarded_options(&args, &["resource"])].concat())
}

/// Runs `crm_attribute` on a node's `standby` attribute.
pub fn crm_standby(words: &[String]) -> Outcome {
    let options = [COMMON_OPTIONS, &[(NO_LETTER, "force", Arg::No)]].concat();
    let args = Args::parse(&options, words)?.last_of_each(crm_attribute::ALTERNATIVES);
    if args.has("help") {
        say!("Usage: crm_standby [-N NODE] [-l reboot|forever] -G | -v on|off [--force] | -D");
        return Ok(Exit::Ok);
    }
    let node = match args.value("node").or(args.value("uname")) {
        Some(node) => node.to_owned(),
        None => Store::open("crm_standby")?.local_node()?,
    };
    let standby = Standby { args: &args, node: &node };
    let lifetime = args.value("lifetime");
    if args.has_any(&["update", "attr-value"]) {
        standby.run(lifetime.unwrap_or("forever"))
    } else if args.has_any(&["delete", "delete-attr"]) {
        standby.delete(lifetime)
    } else {
        standby.query(lifetime)
    }
}

/// The `standby` attribute of one node, with the options to pass on to `crm_attribute`.
struct Standby<'a> {
    args: &'a Args,
    node: &'a str,
}

impl Standby<'_> {
    /// Without a lifetime, deletes both the permanent and the transient value.
    fn delete(&self, lifetime: Option<&str>) -> Outcome {
        match lifetime {
            Some(lifetime) => self.run(lifetime),
            None => self.run("forever").and_then(|_| self.run("reboot")),
        }
    }

    /// Without a lifetime, prints the permanent value if there is one, and else the transient value.
    fn query(&self, lifetime: Option<&str>) -> Outcome {
        if let Some(lifetime) = lifetime {
            return self.run_with_default(lifetime);
        }
        match self.run("forever") {
            Err(problem) if problem.exit == Exit::NoSuch && !attributes::is_unknown_node(&problem) => {
                self.run_with_default("reboot")
            }
            outcome => outcome,
        }
    }

    fn run(&self, lifetime: &str) -> Outcome {
        crm_attribute::run(&self.command_line(lifetime))
    }

    /// Like [`Standby::run`], but a missing attribute is printed as `off`.
    fn run_with_default(&self, lifetime: &str) -> Outcome {
        crm_attribute::run(&[self.command_line(lifetime), vec!["--default=off".to_owned()]].concat())
    }

    fn command_line(&self, lifetime: &str) -> Vec<String> {
        let mut words = vec![
            "--name=standby".to_owned(),
            format!("--node={}", self.node),
            format!("--lifetime={lifetime}"),
        ];
        words.extend(forwarded_options(self.args, &["node", "uname", "lifetime"]));
        words
    }
}
