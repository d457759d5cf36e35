//! `crm_master` and `crm_standby`: `crm_attribute` with a fixed attribute name.

use super::args::{Arg, Args, NO_LETTER, Opt, VERSION};
use super::crm_attribute::run;
use super::exit::{Exit, Outcome, Problem};
use super::store::Store;

/// Both tools take these. The names without a letter are those of Pacemaker 1.0, which agents still use.
const COMMON: &[Opt] = &[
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
    let args = Args::parse(&[COMMON, &[('r', "resource", Arg::Yes)]].concat(), words)?;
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
    // Unlike `crm_attribute --promotion`, it sets a permanent score unless the caller says otherwise.
    let fixed = vec![format!("--promotion={resource}"), "--lifetime=forever".to_owned()];
    run(&[fixed, forwarded_options(&args, &["resource"])].concat())
}

/// Runs `crm_attribute` on a node's `standby` attribute.
pub fn crm_standby(words: &[String]) -> Outcome {
    let args = Args::parse(COMMON, words)?;
    if args.has("help") {
        say!("Usage: crm_standby [-N NODE] [-l reboot|forever] -G | -v on|off | -D");
        return Ok(Exit::Ok);
    }
    let node = match args.value("node").or(args.value("uname")) {
        Some(node) => node.to_owned(),
        None => Store::open("crm_standby")?.local_node()?,
    };
    let run_with = |lifetime: &str, extra: &[&str]| {
        let mut line =
            vec!["--name=standby".to_owned(), format!("--node={node}"), format!("--lifetime={lifetime}")];
        line.extend(forwarded_options(&args, &["node", "uname", "lifetime"]));
        line.extend(extra.iter().map(|word| (*word).to_owned()));
        run(&line)
    };
    let lifetime = args.value("lifetime");
    if args.has("update") || args.has("attr-value") {
        return run_with(lifetime.unwrap_or("forever"), &[]);
    }
    if args.has("delete") || args.has("delete-attr") {
        return match lifetime {
            Some(lifetime) => run_with(lifetime, &[]),
            None => run_with("forever", &[]).and_then(|_| run_with("reboot", &[])),
        };
    }
    if let Some(lifetime) = lifetime {
        return run_with(lifetime, &["--default=off"]);
    }
    // Without a permanent value, query the transient one, unless the node itself is unknown.
    match run_with("forever", &[]) {
        Err(problem) if problem.exit == Exit::NoSuch && !problem.text.starts_with("Could not map") => {
            run_with("reboot", &["--default=off"])
        }
        other => other,
    }
}
