//! The `configure` level: the table of commands that show and change the working copy.

mod change;
mod commit;
mod define;
mod edit;
mod load;
mod select;
mod show;
mod simulate;

pub use commit::{leave, verify_live};

use crate::levels::{Command, Level, MANY, command};
use crate::settings::SECRETS;
use crate::shell::{CommandResult, Shell};
use crate::work::{WorkingCopy, objects};
use crate::{delegated, history, ra, say};
use rhapsody_cib::Cib;

/// Runs `show` without arguments.
pub fn show_all(shell: &mut Shell) -> CommandResult {
    show::run(shell, &["show".to_owned()])
}

/// Renders a configuration as `show` would.
pub fn text_of(cib: Cib) -> String {
    let work = WorkingCopy::new(cib);
    let mut objects = objects(&work.cib);
    select::sort(&work.cib, &mut objects);
    show::commands(&work, &objects, &[SECRETS.to_owned()])
}

pub static LEVEL: Level = Level {
    name: "configure",
    about: "objects of the configuration; changes are kept until 'commit'",
    commands: &COMMANDS,
    levels: &[&delegated::ASSIST, &delegated::CIB, &history::LEVEL, &ra::LEVEL],
};

static COMMANDS: [Command; 43] = [
    command(
        "node",
        (0, MANY),
        "[<id>:] <uname>[:<type>] [attributes ...] [utilization ...]",
        "a node",
        define::run,
    ),
    command(
        "primitive",
        (0, MANY),
        "<id> {[<class>:[<provider>:]]<type>|@<template>} [params ...] [meta ...] [utilization ...] [operations $id=<id>] [op <name> <attribute>=<value> ... [op_params ...] [op_meta ...]] ...",
        "a resource",
        define::run,
    ),
    command(
        "rsc_template",
        (0, MANY),
        "<id> [<class>:[<provider>:]]<type> ... as primitive",
        "a template for resources",
        define::run,
    ),
    command(
        "group",
        (0, MANY),
        "<id> <primitive> [<primitive> ...] [params ...] [meta ...]",
        "resources that run together",
        define::run,
    ),
    command(
        "clone",
        (0, MANY),
        "<id> <primitive or group> [params ...] [meta ...]",
        "a resource on several nodes",
        define::run,
    ),
    command(
        "ms",
        (0, MANY),
        "<id> <primitive or group> [params ...] [meta ...]",
        "as clone with meta promotable=true",
        define::run,
    ),
    command(
        "bundle",
        (0, MANY),
        "<id> {docker|podman} image=<image> ... [network ... [port-mapping ...]] [storage [storage-mapping ...]] [primitive <id>] [meta ...]",
        "a resource in containers",
        define::run,
    ),
    command(
        "location",
        (0, MANY),
        "<id> {<rsc>|/<pattern>/|{ <rsc> ... }} [role=<role>] [resource-discovery=<how>] {<score>: <node>|rule ...}",
        "where a resource runs",
        define::run,
    ),
    command(
        "colocation",
        (0, MANY),
        "<id> <score>: <rsc>[:<role>] <with-rsc>[:<role>] ... [node-attribute=<name>]",
        "resources on one node, or not",
        define::run,
    )
    .old_names(&["collocation"]),
    command(
        "order",
        (0, MANY),
        "<id> [{Mandatory|Optional|Serialize|<score>}:] <first>[:<action>] <then>[:<action>] ... [symmetrical=<bool>]",
        "what starts first",
        define::run,
    ),
    command(
        "rsc_ticket",
        (0, MANY),
        "<id> <ticket>: <rsc>[:<role>] ... [loss-policy=<policy>]",
        "resources that need a ticket",
        define::run,
    ),
    command("tag", (0, MANY), "<id>[:] <id> ...", "a name for several objects", define::run),
    command(
        "property",
        (0, MANY),
        "[<set>:] [rule ...] <name>=<value> ...",
        "options of the cluster",
        define::run,
    ),
    command(
        "rsc_defaults",
        (0, MANY),
        "[<set>:] [rule ...] <name>=<value> ...",
        "meta attributes that all resources have",
        define::run,
    ),
    command(
        "op_defaults",
        (0, MANY),
        "[<set>:] [rule ...] <name>=<value> ...",
        "attributes that all operations have",
        define::run,
    ),
    command(
        "fencing_topology",
        (0, MANY),
        "[{<node>:|pattern:<regex>|attr:<name>=<value>}] <device>[,<device> ...] ...",
        "which fence devices are tried one after the other",
        define::run,
    ),
    command(
        "alert",
        (0, MANY),
        "<id> <path> [attributes ...] [meta ...] [select ...] to <recipient> ...",
        "a program that is notified of events",
        define::run,
    ),
    command(
        "role",
        (0, MANY),
        "<id> {read|write|deny} {xpath:<path>|ref:<id>|type:<element>|<short name>} ...",
        "permissions",
        define::run,
    ),
    command("acl_target", (0, MANY), "<user> <role> ...", "the roles of a user", define::run),
    command("user", (0, MANY), "", "users of schemas that are gone; see acl_target", define::user),
    command("xml", (1, MANY), "<xml>", "an object as XML", define::xml),
    command(
        "monitor",
        (2, 2),
        "<rsc>[:<role>] <interval>[:<timeout>]",
        "a monitor operation for a primitive",
        change::monitor,
    ),
    command(
        "show",
        (0, MANY),
        "[xml] [<id>|type:<type>|tag:<tag>|related:<id>|changed|obscure:<pattern> ...]",
        "objects as commands",
        show::run,
    ),
    command("edit", (0, MANY), "[xml] [<id> ...]", "change objects in an editor", edit::edit),
    command("filter", (1, MANY), "<program> [xml] [<id> ...]", "change objects by a program", edit::filter),
    command("delete", (0, MANY), "<id> ...", "remove objects", change::delete).old_names(&["rm"]),
    command("rename", (2, 2), "<old> <new>", "give an object another name", change::rename),
    command(
        "modgroup",
        (3, 5),
        "<group> {add <id> [{after|before} <id>]|remove <id>}",
        "change the members of a group",
        change::modgroup,
    ),
    command(
        "set",
        (2, 2),
        "<id>.[<operation>.[<interval>.]]<name> <value>",
        "change one attribute",
        change::set,
    ),
    command(
        "default-timeouts",
        (1, MANY),
        "<id> ...",
        "timeouts as the agents advise",
        change::default_timeouts,
    )
    .old_names(&["default_timeouts"]),
    command(
        "get_property",
        (1, MANY),
        "[--true] <name> ...",
        "the value of a cluster option",
        show::get_property,
    )
    .old_names(&["get-property"]),
    command("erase", (0, 1), "[nodes]", "remove everything but nodes, or the nodes", change::erase),
    command("refresh", (0, 0), "", "forget all changes and read again", commit::refresh),
    command("verify", (0, 0), "", "what is wrong", commit::verify),
    command("commit", (0, 2), "[force] [replace]", "make the changes", commit::commit),
    command(
        "ptest",
        (0, MANY),
        "[nograph] [scores] [actions] [utilization]",
        "what the cluster would do",
        simulate::run,
    )
    .old_names(&["simulate"]),
    command("graph", (0, MANY), "[dot] <file> ...", "the transition as a graph", simulate::graph),
    command("save", (1, MANY), "[xml] [<id>|type:<type> ...] <file>", "write objects to a file", show::save),
    command("load", (2, 3), "[xml] {replace|update|push} <file>", "read objects from a file", load::run),
    command("schema", (0, 1), "[<schema>]", "the schema that the configuration follows", commit::schema),
    command("upgrade", (0, 1), "force", "to the newest schema", commit::upgrade),
    command(
        "validate-all",
        (1, 1),
        "<id>",
        "let the agent check the parameters of a resource",
        change::validate,
    )
    .old_names(&["validate_all"]),
    command("rsctest", (1, MANY), "<id> ...", "try resources outside of the cluster", delegated::missing),
];

/// Warns about comments that belong to no object, because only `show xml` displays them.
pub fn warn_about_stray_comments(shell: &Shell) {
    let Some(work) = &shell.work else { return };
    let cib = &work.cib;
    let sections = cib.configuration().into_iter().flat_map(|top| cib.children(top).collect::<Vec<_>>());
    for section in sections {
        for node in cib.document().nodes(section).filter(|node| cib.comment(*node).is_some()) {
            let text = cib.comment(node).unwrap_or_default().split_whitespace().collect::<Vec<_>>().join(" ");
            say::warning(format!("a comment in {} is only seen by 'show xml': {text}", cib.name(section)));
        }
    }
}
