//! `stonith create`: creates a fence device.

use crate::resource::create::{self, Attributes, Kind};
use crate::resource::group;
use crate::resource::operations::OperationOptions;
use crate::sections;
use crate::work::{Stop, Work};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A new fence device.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Request {
    pub stonith_id: String,
    /// The fence agent, such as `fence_ipmilan`.
    pub stonith_agent_name: String,
    pub operations: Vec<OperationOptions>,
    pub meta_attributes: Attributes,
    pub instance_attributes: Attributes,
    /// Makes it a warning, not an error, if the agent's metadata is unavailable.
    pub allow_absent_agent: bool,
    /// Allows operations that the agent does not declare.
    pub allow_invalid_operation: bool,
    /// Allows instance attributes that do not match the agent's metadata.
    pub allow_invalid_instance_attributes: bool,
    /// Has no effect, because a fence device gets only its agent's monitors by default.
    pub use_default_operations: Option<bool>,
    /// Sets `target-role=Stopped`.
    pub ensure_disabled: bool,
    /// Makes it an error, not a warning, if the agent rejects its options.
    pub enable_agent_self_validation: bool,
}

/// A new fence device in a group.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct InGroup {
    #[serde(flatten)]
    pub device: Request,
    pub group_id: String,
    /// The member next to which the device is placed. Without it, the device becomes the last member.
    pub adjacent_resource_id: Option<String>,
    /// Places the device after the adjacent member, not before it.
    pub put_after_adjacent: bool,
}

/// Creates a fence device outside any group.
pub fn run(work: &mut Work<'_>, request: Request) -> Result<(), Stop> {
    let mut primitive = create::Request {
        resource_id: request.stonith_id,
        resource_agent_name: request.stonith_agent_name,
        operation_list: request.operations,
        meta_attributes: request.meta_attributes,
        instance_attributes: request.instance_attributes,
        allow_absent_agent: request.allow_absent_agent,
        allow_invalid_operation: request.allow_invalid_operation,
        allow_invalid_instance_attributes: request.allow_invalid_instance_attributes,
        allow_not_suitable_command: false,
        use_default_operations: request.use_default_operations,
        ensure_disabled: request.ensure_disabled,
        enable_agent_self_validation: request.enable_agent_self_validation,
    };
    let prepared = create::prepare(work, &primitive, Kind::Stonith)?;
    // If the agent's metadata requires unfencing, that overrides the user's `provides`.
    if prepared.metadata.as_ref().is_some_and(|metadata| metadata.provides_unfencing()) {
        primitive.meta_attributes.insert("provides".to_owned(), "unfencing".to_owned());
    }
    let section = sections::make(&mut work.cib, "resources");
    create::append(work, section, None, &primitive, &prepared);
    Ok(())
}

/// Creates a fence device in a group, and creates the group if it does not exist.
pub fn in_group(work: &mut Work<'_>, request: InGroup) -> Result<(), Stop> {
    let id = request.device.stonith_id.clone();
    run(work, request.device)?;
    let adjacent = request.adjacent_resource_id.as_deref();
    group::add_fence_device(work, &request.group_id, id, adjacent, request.put_after_adjacent)
}
