//! The tables of levels and commands. Help, completion and the answer to unknown words come from them.

use crate::shell::{Done, Meaning, Shell};
use crate::{
    configure, corosync, elsewhere, help, history, navigate, node, options, ra, report, resource, status,
};

pub struct Command {
    pub name: &'static str,
    /// Earlier names, which are answered with a hint.
    pub old: &'static [&'static str],
    /// How many words may follow.
    pub arguments: (usize, usize),
    pub usage: &'static str,
    pub about: &'static str,
    /// Gets its words, its name first.
    pub run: fn(&mut Shell, &[String]) -> Done,
}

pub struct Level {
    pub name: &'static str,
    pub about: &'static str,
    pub commands: &'static [Command],
    pub levels: &'static [&'static Level],
}

/// Any number of words.
pub const MANY: usize = usize::MAX;

pub const fn command(
    name: &'static str,
    arguments: (usize, usize),
    usage: &'static str,
    about: &'static str,
    run: fn(&mut Shell, &[String]) -> Done,
) -> Command {
    Command { name, old: &[], arguments, usage, about, run }
}

impl Command {
    pub const fn once(mut self, old: &'static [&'static str]) -> Command {
        self.old = old;
        self
    }
}

pub static ROOT: Level = Level {
    name: "root",
    about: "",
    commands: &[
        command(
            "report",
            (0, MANY),
            "[-f <time>] [-t <time>] [<name>]",
            "collect logs and configuration of the cluster",
            report::run,
        ),
        command("status", (0, MANY), "[<option> ...]", "the state of nodes and resources", status::run),
        command("verify", (0, 1), "[scores]", "what is wrong with the configuration", configure::verify_live),
    ],
    levels: &[
        &elsewhere::CIB,
        &elsewhere::CIBSTATUS,
        &elsewhere::CLUSTER,
        &configure::LEVEL,
        &corosync::LEVEL,
        &history::LEVEL,
        &elsewhere::MAINTENANCE,
        &node::LEVEL,
        &options::LEVEL,
        &ra::LEVEL,
        &resource::LEVEL,
        &crate::sbd::LEVEL,
        &elsewhere::SITE,
    ],
};

/// What there is at every level.
static EVERYWHERE: [Command; 9] = [
    command("help", (0, MANY), "[<topic> ...]", "how a command is written", help::run),
    command("ls", (0, MANY), "", "what there is at this level", navigate::ls),
    command("up", (0, 0), "", "one level up", navigate::up),
    command("..", (0, 0), "", "one level up", navigate::up),
    command("end", (0, 0), "", "one level up", navigate::up),
    command("cd", (0, 1), "[<level>|..]", "go to a level", navigate::cd),
    command("quit", (0, 0), "", "leave crm", navigate::quit),
    command("exit", (0, 0), "", "leave crm", navigate::quit),
    command("bye", (0, 0), "", "leave crm", navigate::quit),
];

impl Level {
    pub fn commands(&self) -> impl Iterator<Item = &'static Command> + use<> {
        self.commands.iter().chain(EVERYWHERE.iter())
    }

    pub fn exactly(&self, word: &str) -> Option<Meaning> {
        if let Some(command) = self.commands().find(|command| command.name == word) {
            return Some(Meaning::Command(command));
        }
        self.levels.iter().find(|level| level.name == word).map(|level| Meaning::Level(level))
    }
}
