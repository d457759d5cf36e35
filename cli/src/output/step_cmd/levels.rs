//! The commands for steps that change fencing levels.

use crate::output::cmd::quote_but_patterns;
use crate::output::command_line::CommandLine;
use rhapsody_ops::stonith::level::{self, Target};

pub fn add_level(request: &level::AddRequest) -> CommandLine {
    CommandLine::new("stonith level add --")
        .word(&request.level)
        .raw(&quote_but_patterns(&level_target(&request.target)))
        .words(&request.devices)
        .option("id", request.level_id.as_ref())
}

pub fn remove_level(request: &level::RemoveRequest) -> CommandLine {
    CommandLine::new("stonith level delete")
        .words(&request.level)
        .keyword_words("target", request.target.as_ref().map(level_target).as_slice())
        .keyword_words("stonith", &request.devices)
}

fn level_target(target: &Target) -> String {
    match target {
        Target::Node(name) => name.clone(),
        Target::Pattern(pattern) => format!("regexp%{pattern}"),
        Target::Attribute(name, value) => format!("attrib%{name}={value}"),
    }
}
