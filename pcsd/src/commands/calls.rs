//! The commands that only pcsds send to each other, with types that are private to pcsd. Each needs a superuser.
//!
//! The commands of `rhapsody_requests` are exported too, so that the table of handlers finds every command here.

use super::guards::checks;
use super::rolling::survey;
use super::units::{journal as unit_journal, stay_up};
use super::{alerts, copy as copying, diagnose, engine, remote_node, repetition};
use crate::auth::token_sync::WholeRecords;
use crate::detectors::state_files;
use crate::detectors::{probes, spares};
use crate::http::v1::idempotency::store as idempotency;
use rhapsody_inspect::spares::results::Alike;
use rhapsody_inspect::spares::usage::Usages;
use rhapsody_ops::{Permission, Schemas, Signature};
use rhapsody_procedures::files::Entry;
use rhapsody_readiness::tested::FencingRecord;
use schemars::json_schema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use rhapsody_requests::readiness::CHECK_WITH_FACTS as CLUSTER_CHECK;
pub use rhapsody_requests::*;

/// The envelope of most requests and responses between pcsds.
#[derive(Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Json<T> {
    pub json: T,
}

impl<T> From<T> for Json<T> {
    fn from(json: T) -> Json<T> {
        Json { json }
    }
}

/// The request of a command between pcsds. The OpenAPI document describes only its fields' names.
trait Envelope {
    const FIELDS: &[&str];
}

impl<T> Envelope for Json<T> {
    const FIELDS: &[&str] = &["json"];
}

impl Envelope for Nothing {
    const FIELDS: &[&str] = &[];
}

impl Envelope for engine::task::Request {
    const FIELDS: &[&str] = &["task"];
}

impl Envelope for WholeRecords {
    const FIELDS: &[&str] = &["records"];
}

fn with_each_field<R: Envelope>(value: Value) -> Value {
    R::FIELDS.iter().map(|name| (*name, value.clone())).collect()
}

const fn declare<R: Envelope, T>(call: Call<R, T>) -> Declaration {
    let blank = || with_each_field::<R>(Value::Null);
    Declaration::new(
        Signature { name: call.name, permission: Permission::Superuser, blank },
        Effect::Internal,
    )
}

const fn describe<R: Envelope, T>(call: Call<R, T>) -> Schemas {
    Schemas {
        name: call.name,
        summary: "",
        request: |_| json_schema!({"type": "object", "properties": with_each_field::<R>(Value::Bool(true))}),
        result: |_| json_schema!({}),
    }
}

/// A row is `CONSTANT "name in the API": Request => Response`, and any methods of [`Declaration`] in braces.
macro_rules! calls {
    ($($id:ident $name:literal: $request:ty => $response:ty $({ $($key:ident $(: $value:expr)?),* })?;)*) => {
        $(pub const $id: Call<$request, $response> = Call::new($name);)*
        pub const BETWEEN_PCSDS: &[Declaration] = &[$(declared::$id),*];
        pub static SCHEMAS_BETWEEN_PCSDS: &[Schemas] = &[$(describe($id)),*];

        /// The declaration of each command that has a handler.
        pub mod declared {
            pub use rhapsody_requests::declared::*;
            $(pub const $id: super::Declaration = super::declare(super::$id)$($(.$key($($value)?))*)?;)*
        }
    };
}

calls! {
    ALERT_TEST_PART "rhapsody.alert.test_part":
        Json<Option<String>> => Json<Vec<alerts::Delivery>>;
    CHECK_PART "rhapsody.resource.check_part":
        Json<checks::Trial> => Json<checks::Outcome> { secret: &["json"] };
    CLUSTER_CHECK_CIB "rhapsody.cluster.check_cib":
        Json<String> => () { secret: &["json"] };
    CLUSTER_CHECK_COMPARE "rhapsody.cluster.check_compare":
        Json<Usages> => Json<spares::ByService>;
    CLUSTER_CHECK_FENCED "rhapsody.cluster.check_fenced":
        Json<FencingRecord> => ();
    CLUSTER_CHECK_FILES "rhapsody.cluster.check_files":
        Json<state_files::Swap> => Json<state_files::Report>;
    CLUSTER_CHECK_NODE "rhapsody.cluster.check_node":
        Nothing => probes::NodeResults;
    CLUSTER_CHECK_PREDICTION "rhapsody.cluster.check_prediction":
        Json<probes::sharing::Digest> => Json<probes::sharing::Answer>;
    CLUSTER_CHECK_READ "rhapsody.cluster.check_read":
        Nothing => probes::NodeResults;
    CLUSTER_CHECK_RESULTS "rhapsody.cluster.check_results":
        Json<(probes::Results, Alike)> => ();
    CLUSTER_CHECK_USAGE "rhapsody.cluster.check_usage":
        Nothing => Json<Usages>;
    CLUSTER_COPY_PART "rhapsody.cluster.copy_part":
        Json<copying::Part> => Json<Result<copying::Response, String>> { secret: &["json"] };
    CLUSTER_PROCEDURE_PART "rhapsody.cluster.procedure_part":
        Json<Option<Entry>> => Json<Result<Entry, String>> { secret: &["json"] };
    CLUSTER_STATE_PART "rhapsody.cluster.state_part":
        Json<()> => Json<repetition::Daemons>;
    CLUSTER_SURVEY_PART "rhapsody.cluster.survey_part":
        Json<survey::Request> => Json<survey::Response>;
    DIAGNOSE_PART "rhapsody.resource.diagnose_part":
        Json<diagnose::node::Request> => Json<serde_json::Value> { secret_result, secret: &["json"] };
    ENGINE_SWITCH_PART "rhapsody.cluster.engine_switch_part":
        engine::task::Request => engine::task::Response { audited };
    IDEMPOTENCY_PART "rhapsody.idempotency_part":
        Json<(idempotency::Order, idempotency::Id, idempotency::Record)> => Json<idempotency::Response>
        { secret: &["json"] };
    REMOTE_NODE_PART "rhapsody.cluster.remote_node_part":
        Json<remote_node::host::Request> => Json<remote_node::host::Response> { secret: &["json"] };
    TOKEN_SYNC "rhapsody.token.sync":
        WholeRecords => WholeRecords { secret: &["sha256"] };
    UNIT_JOURNAL_PART "rhapsody.resource.unit_journal_part":
        Json<unit_journal::Request> => Json<unit_journal::Excerpt>;
    UNIT_STAYS_UP_PART "rhapsody.resource.unit_stays_up_part":
        Json<Vec<String>> => Json<stay_up::Endings>;
    VOLUME_PART "rhapsody.volume.part":
        Json<super::volume::Part> => Json<Result<serde_json::Value, String>> { secret: &["json"] };
}

/// Looks up any command by name.
pub fn declaration(name: &str) -> Option<&'static Declaration> {
    rhapsody_requests::declaration(name)
        .or_else(|| BETWEEN_PCSDS.iter().find(|command| command.name() == name))
}

/// Narrows a response to one of its variants. They have no tags, because the request determines which one comes.
pub const fn expecting<R, T, V>(call: Call<R, T>) -> Call<R, V> {
    Call::new(call.name)
}

#[test]
fn a_command_between_pcsds_is_only_for_superusers_and_hides_fields_that_it_has() {
    for command in BETWEEN_PCSDS {
        let name = command.name();
        assert!(rhapsody_requests::declaration(name).is_none(), "{name} is there twice");
        assert!(command.internal && !command.is_for_limited_tokens(), "{name}");
        assert_eq!(command.signature.permission, Permission::Superuser, "{name}");
        // The hashes of tokens are inside the records.
        let is_field =
            |field: &&str| (command.signature.blank)().get(field).is_some() || name == TOKEN_SYNC.name;
        assert!(command.secret.iter().all(is_field), "{name}");
    }
}
