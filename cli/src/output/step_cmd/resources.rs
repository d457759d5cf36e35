//! The commands for steps that create or group resources, or create their defaults.

use crate::output::command_line::CommandLine;
use rhapsody_ops::resource::create::{self, Attributes};
use rhapsody_ops::resource::{bundle_config, clone, group, unclone};
use rhapsody_ops::{defaults, stonith};

pub fn create_defaults(command: &str, request: &defaults::CreateRequest) -> CommandLine {
    CommandLine::new(command)
        .pairs(&request.nvset_options)
        .keyword_pairs("meta", &request.nvpairs)
        .keyword_words("rule", request.nvset_rule.as_slice())
}

pub fn create_primitive(request: &create::Request) -> CommandLine {
    let line = CommandLine::new("resource create --no-default-ops --")
        .words([&request.resource_id, &request.resource_agent_name])
        .pairs(&request.instance_attributes);
    with_operations(line, &request.operation_list).keyword_pairs("meta", &request.meta_attributes)
}

pub fn create_fence_device(request: &stonith::create::Request) -> CommandLine {
    let line = CommandLine::new("stonith create --no-default-ops --")
        .words([&request.stonith_id, &request.stonith_agent_name])
        .pairs(&request.instance_attributes);
    with_operations(line, &request.operations).keyword_pairs("meta", &request.meta_attributes)
}

fn with_operations(line: CommandLine, operations: &[Attributes]) -> CommandLine {
    if operations.is_empty() { line } else { operations.iter().fold(line.raw("op"), with_operation) }
}

/// Appends an operation's name and its options.
pub fn with_operation(line: CommandLine, operation: &Attributes) -> CommandLine {
    line.words(operation.get("name")).pairs(operation.iter().filter(|(name, _)| *name != "name"))
}

pub fn create_bundle(request: &bundle_config::Request) -> CommandLine {
    let mut line = CommandLine::new("resource bundle create")
        .word(&request.bundle_id)
        .keyword_words("container", request.container_type.as_slice())
        .pairs(&request.container_options)
        .keyword_pairs("network", &request.network_options);
    for mapping in &request.port_map_add {
        line = line.keyword_pairs("port-map", mapping);
    }
    for mapping in &request.storage_map_add {
        line = line.keyword_pairs("storage-map", mapping);
    }
    line.keyword_pairs("meta", &request.meta_attributes)
}

pub fn create_clone(request: &clone::Request) -> CommandLine {
    CommandLine::new("resource clone")
        .word(&request.resource_id)
        .words(&request.clone_id)
        .keyword_pairs("meta", &request.meta_attributes)
}

pub fn add_to_group(request: &group::AddRequest) -> CommandLine {
    let position = if request.put_after_adjacent == Some(false) { "--before" } else { "--after" };
    CommandLine::new("resource group add")
        .word(&request.group_id)
        .words(&request.resource_id_list)
        .keyword_words(position, request.adjacent_resource_id.as_slice())
}

/// A request that names no members dissolves the whole group.
pub fn ungroup(request: &unclone::UngroupRequest) -> CommandLine {
    let command = if request.resource_ids.is_empty() { "resource ungroup" } else { "resource group remove" };
    CommandLine::new(command).word(&request.group_id).words(&request.resource_ids)
}
