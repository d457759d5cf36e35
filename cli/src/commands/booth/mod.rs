//! `booth`: the table of the commands that manage booth, which grants tickets among the clusters of several sites.

mod config;
mod destroy;
mod instance;
mod nodes;
mod resource;
mod service;
mod tickets;

use super::{Acts, Noun, Verb};
use crate::context::Context;
use crate::failure::Failure;
use crate::output::reports;
use rhapsody_ops::reports::Reports;
use rhapsody_ops::work::Stop;
use service::UnitAction;

pub use service::status;

/// The options of commands that can work on given files instead of those in /etc/booth.
const FILES: &[&str] = &["--booth-conf", "--booth-key", "--dry-run", "--name", "--force"];
const ON_FILES: Acts =
    Acts::Depends(|options, _| if options.has("--booth-conf") { Acts::Own } else { Acts::Machine });

pub const NOUN: Noun = Noun {
    name: "booth",
    verbs: &[
        Verb { words: "setup", acts: ON_FILES, options: FILES, run: config::setup },
        Verb { words: "config", acts: Acts::Nodes, options: &["--name"], run: config::show },
        Verb { words: "ticket add", acts: ON_FILES, options: FILES, run: config::ticket_add },
        Verb { words: "ticket delete|remove", acts: ON_FILES, options: FILES, run: config::ticket_remove },
        Verb { words: "enable-authfile", acts: ON_FILES, options: FILES, run: config::enable_authfile },
        Verb {
            words: "clean-enable-authfile",
            acts: ON_FILES,
            options: FILES,
            run: config::clean_enable_authfile,
        },
        Verb {
            words: "create",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--name", "--force"],
            run: resource::create,
        },
        Verb {
            words: "delete|remove",
            acts: Acts::Cluster,
            options: &["-f", "--dry-run", "--name", "--force", "--no-stop"],
            run: resource::remove,
        },
        Verb { words: "restart", acts: Acts::Cluster, options: &["--name"], run: resource::restart },
        Verb { words: "pull", acts: Acts::Node, options: &["--name"], run: nodes::pull },
        Verb { words: "sync", acts: Acts::Node, options: &["--name", "--skip-offline"], run: nodes::sync },
        Verb { words: "destroy", acts: Acts::Machine, options: &["--name", "--force"], run: destroy::run },
        Verb { words: "status", acts: Acts::Machine, options: &["--name", "--json"], run: service::status },
        Verb { words: "ticket grant", acts: Acts::Machine, options: &["--name"], run: service::grant },
        Verb { words: "ticket revoke", acts: Acts::Machine, options: &["--name"], run: service::revoke },
        Verb { words: "ticket standby", acts: Acts::Cluster, options: &[], run: tickets::standby },
        Verb { words: "ticket unstandby", acts: Acts::Cluster, options: &[], run: tickets::unstandby },
        Verb {
            words: "ticket cleanup",
            acts: Acts::Depends(|_, ticket| if ticket.is_empty() { Acts::Node } else { Acts::Cluster }),
            options: &["--name"],
            run: tickets::cleanup,
        },
        Verb {
            words: "enable",
            acts: Acts::Machine,
            options: &["--name"],
            run: |context, words| service::control(context, words, UnitAction::Enable),
        },
        Verb {
            words: "disable",
            acts: Acts::Machine,
            options: &["--name"],
            run: |context, words| service::control(context, words, UnitAction::Disable),
        },
        Verb {
            words: "start",
            acts: Acts::Machine,
            options: &["--name"],
            run: |context, words| service::control(context, words, UnitAction::Start),
        },
        Verb {
            words: "stop",
            acts: Acts::Machine,
            options: &["--name"],
            run: |context, words| service::control(context, words, UnitAction::Stop),
        },
    ],
};

/// Runs an operation of `rhapsody_ops::booth` in this process, and prints its reports.
fn with_reports<T>(
    context: &Context,
    operation: impl FnOnce(&mut Reports) -> Result<T, Stop>,
) -> Result<T, Failure> {
    let mut collected = Reports::default();
    let result = operation(&mut collected);
    reports::print(collected.list(), context.options.has("--debug"));
    result.map_err(|Stop| Failure::Reported)
}
