//! A step of a plan: the typed request of one operation, and the object that it is about.

use crate::constraint::{self, colocation, location, order, rule, set, ticket};
use crate::node::attribute;
use crate::resource::{bundle, bundle_config, clone, create, group, op, unclone, update};
use crate::stonith::{self, level};
use crate::work::ForceFlags;
use crate::{acl, alert, cib_elements, defaults, property, table, tag};
use serde_json::Value;

/// One operation of a plan.
#[derive(Debug, Clone)]
pub struct Step {
    pub request: Request,
    pub subject: Subject,
}

/// The object that a step changes.
#[derive(Debug, Clone)]
pub struct Subject {
    pub section: Section,
    /// Empty for the properties. A step about several objects names the first.
    pub id: String,
    /// Whether this step, or an earlier one of the same round, creates the object.
    pub is_new: bool,
}

/// The part of the configuration that an object belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Section {
    Properties,
    ResourceDefaults,
    OperationDefaults,
    Nodes,
    /// Primitives other than fence devices, and groups, clones and bundles.
    Resources,
    FenceDevices,
    FencingLevels,
    Constraints,
    Tags,
    Alerts,
    Acls,
}

impl Section {
    /// The subject for an object of this section that the cluster has.
    pub(super) fn existing(self, id: &str) -> Subject {
        Subject { section: self, id: id.to_owned(), is_new: false }
    }

    /// The subject for an object of this section that the plan creates.
    pub(super) fn created(self, id: &str) -> Subject {
        Subject { is_new: true, ..self.existing(id) }
    }
}

impl std::fmt::Display for Subject {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let noun = match self.section {
            Section::Properties => return out.write_str("the cluster properties"),
            Section::ResourceDefaults => "the resource defaults",
            Section::OperationDefaults => "the operation defaults",
            Section::Nodes => "node",
            Section::Resources | Section::FenceDevices => "resource",
            Section::FencingLevels => "fencing level",
            Section::Constraints => "constraint",
            Section::Tags => "tag",
            Section::Alerts => "alert",
            Section::Acls => "ACL entry",
        };
        write!(out, "{noun} '{}'", self.id)
    }
}

/// A field of a request that `--force` sets.
trait Force {
    fn turn_on(&mut self);
}

impl Force for bool {
    fn turn_on(&mut self) {
        *self = true;
    }
}

impl Force for ForceFlags {
    fn turn_on(&mut self) {
        *self = vec!["FORCE"].into();
    }
}

// `CreateInBundle` has this request as a field.
impl Force for create::Request {
    fn turn_on(&mut self) {
        self.allow_absent_agent = true;
        self.allow_invalid_operation = true;
        self.allow_invalid_instance_attributes = true;
        self.allow_not_suitable_command = true;
    }
}

/// Generates [`Request`] from rows of the form `Variant ROW: request [the fields that --force sets];`, in which
/// `ROW` is the constant of the operation in [`table`].
macro_rules! requests {
    ($($variant:ident $row:ident: $request:ty [$($force:ident)*];)*) => {
        /// The operations that plans consist of.
        #[derive(Debug, Clone)]
        pub enum Request {
            $($variant($request)),*
        }

        impl Request {
            /// The name of the operation.
            pub fn name(&self) -> &'static str {
                match self {
                    $(Request::$variant(_) => table::$row.name),*
                }
            }

            /// The parameters of the operation, as JSON.
            pub(super) fn params(&self) -> Value {
                match self {
                    $(Request::$variant(request) => table::$row.params(request)),*
                }
            }

            /// The same operation with other parameters, for showing a step with its secrets masked. If `params` does
            /// not fit the operation, the parameters are empty, because the original ones would reveal the secrets.
            pub(super) fn with_params(&self, params: Value) -> Request {
                match self {
                    $(Request::$variant(_) => {
                        Request::$variant(serde_json::from_value(params).unwrap_or_default())
                    }),*
                }
            }

            /// The same request with all its force options on.
            pub(super) fn forced(mut self) -> Request {
                // The binding is unused in a row without force options.
                match &mut self {
                    $(Request::$variant(_request) => { $(_request.$force.turn_on();)* }),*
                }
                self
            }
        }
    };
}

requests! {
    SetProperties CLUSTER_PROPERTY_SET_PROPERTIES: property::set::Request [force_flags];
    CreateResourceDefaults DEFAULTS_RESOURCE_CREATE: defaults::CreateRequest [force_flags];
    RemoveResourceDefaults DEFAULTS_RESOURCE_REMOVE: defaults::RemoveRequest [];
    CreateOperationDefaults DEFAULTS_OPERATION_CREATE: defaults::CreateRequest [force_flags];
    RemoveOperationDefaults DEFAULTS_OPERATION_REMOVE: defaults::RemoveRequest [];
    SetNodeAttributes NODE_ATTRIBUTE: attribute::Request [force];
    SetNodeUtilization NODE_UTILIZATION: attribute::Request [force];

    CreateResource RESOURCE_CREATE: create::Request
        [allow_absent_agent allow_invalid_operation allow_invalid_instance_attributes allow_not_suitable_command];
    CreateFenceDevice STONITH_CREATE: stonith::create::Request
        [allow_absent_agent allow_invalid_operation allow_invalid_instance_attributes];
    CreateInBundle RESOURCE_CREATE_IN_BUNDLE: bundle::CreateInRequest [primitive allow_not_accessible_resource];
    CreateBundle RESOURCE_BUNDLE_CREATE: bundle_config::Request [force_options];
    CreateClone RESOURCE_CLONE: clone::Request [allow_incompatible_clone_meta_attributes];
    Unclone RESOURCE_UNCLONE: unclone::Request [];
    AddToGroup RESOURCE_GROUP_ADD: group::AddRequest [];
    Ungroup RESOURCE_UNGROUP: unclone::UngroupRequest [];
    RemoveResources CIB_REMOVE_ELEMENTS: cib_elements::Request [force_flags];
    SetParameters RESOURCE_UPDATE: update::Request [force];
    SetMeta RESOURCE_UPDATE_META: update::MetaRequest [force_flags];
    SetUtilization RESOURCE_UTILIZATION: attribute::Request [force];
    SetDescription CIB_ELEMENT_DESCRIPTION_SET: cib_elements::DescriptionRequest [];
    AddOperation RESOURCE_OP_ADD: op::AddRequest [force];
    RemoveOperation RESOURCE_OP_REMOVE: op::RemoveRequest [];

    AddLevel STONITH_LEVEL_ADD: level::AddRequest [force];
    RemoveLevel STONITH_LEVEL_REMOVE: level::RemoveRequest [];

    AddLocation CONSTRAINT_LOCATION_ADD: location::Request [force];
    AddLocationRule CONSTRAINT_LOCATION_CREATE_WITH_RULE: rule::Request [force_flags];
    AddColocation CONSTRAINT_COLOCATION_ADD: colocation::Request [force];
    AddOrder CONSTRAINT_ORDER_ADD: order::Request [force];
    AddTicket CONSTRAINT_TICKET_CREATE: ticket::Request [resource_in_clone_alowed duplication_alowed];
    AddColocationSet CONSTRAINT_COLOCATION_CREATE_WITH_SET: set::Request
        [resource_in_clone_alowed duplication_alowed];
    AddOrderSet CONSTRAINT_ORDER_CREATE_WITH_SET: set::Request
        [resource_in_clone_alowed duplication_alowed];
    AddTicketSet CONSTRAINT_TICKET_CREATE_WITH_SET: set::Request
        [resource_in_clone_alowed duplication_alowed];
    RemoveConstraints CONSTRAINT_REMOVE: constraint::remove::Request [];

    CreateTag TAG_CREATE: tag::CreateRequest [];
    UpdateTag TAG_UPDATE: tag::UpdateRequest [];
    RemoveTags TAG_REMOVE: tag::RemoveRequest [];

    CreateAlert ALERT_CREATE_ALERT: alert::Request [];
    AddRecipient ALERT_ADD_RECIPIENT: alert::RecipientRequest [allow_same_value];
    RemoveAlerts ALERT_REMOVE_ALERT: alert::RemoveRequest [];

    CreateRole ACL_CREATE_ROLE: acl::RoleRequest [];
    AddPermissions ACL_ADD_PERMISSION: acl::PermissionRequest [];
    RemoveRole ACL_REMOVE_ROLE: acl::RemoveRoleRequest [];
    CreateUser ACL_CREATE_TARGET: acl::TargetRequest [];
    RemoveUser ACL_REMOVE_TARGET: acl::RemoveTarget [];
    AssignToUser ACL_ASSIGN_ROLE_TO_TARGET: acl::AssignTarget [];
    UnassignFromUser ACL_UNASSIGN_ROLE_FROM_TARGET: acl::AssignTarget [];
    CreateAclGroup ACL_CREATE_GROUP: acl::GroupRequest [];
    RemoveAclGroup ACL_REMOVE_GROUP: acl::RemoveGroup [];
    AssignToGroup ACL_ASSIGN_ROLE_TO_GROUP: acl::AssignGroup [];
    UnassignFromGroup ACL_UNASSIGN_ROLE_FROM_GROUP: acl::AssignGroup [];
}
