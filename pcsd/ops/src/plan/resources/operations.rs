//! Compares the operations of resources, and converts them for commands.

use crate::dto::nvset::Nvset;
use crate::dto::resources::Op;
use crate::nvset::CHECK_LEVEL;
use crate::options::present_options;
use crate::plan::compare::same;
use crate::plan::fields::{DEFAULT_ROLE, as_digit, normalized_role, optional_id};
use crate::resource::operations::OperationOptions;

/// Whether two operations are equal, ignoring their ids.
pub fn same_operation(left: &Op, right: &Op) -> bool {
    // Compared without JSON where possible, because a large configuration is mostly operations.
    let same_sets = |left: &Vec<Nvset>, right: &Vec<Nvset>| left == right || same(left, right);
    left.name == right.name
        && plain_fields(left) == plain_fields(right)
        && same_sets(&left.meta_attributes, &right.meta_attributes)
        && same_sets(&left.instance_attributes, &right.instance_attributes)
}

/// The operation without its id, its nested sets and a default role.
fn plain_fields(op: &Op) -> Op {
    let role = op.role.as_deref().map(normalized_role).filter(|role| *role != DEFAULT_ROLE);
    Op {
        id: String::new(),
        role: role.map(str::to_owned),
        meta_attributes: Vec::new(),
        instance_attributes: Vec::new(),
        ..op.clone()
    }
}

/// Converts an operation to the options that commands take.
pub fn operation_options(op: &Op) -> OperationOptions {
    let level = op.instance_attributes.iter().find_map(|set| set.get(CHECK_LEVEL));
    present_options([
        ("name", Some(op.name.clone())),
        ("interval", Some(op.interval.clone())),
        ("description", op.description.clone()),
        ("id", optional_id(&op.id)),
        ("start-delay", op.start_delay.clone()),
        ("interval-origin", op.interval_origin.clone()),
        ("timeout", op.timeout.clone()),
        ("enabled", as_digit(op.enabled)),
        ("record-pending", as_digit(op.record_pending)),
        ("role", op.role.clone()),
        ("on-fail", op.on_fail.clone()),
        (CHECK_LEVEL, level.map(str::to_owned)),
    ])
}
