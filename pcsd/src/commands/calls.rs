//! The types with which pcsd sends and handles each command. They are the declared ones, except for those here.
//!
//! The declared types give `/openapi.json` its schemas. For internal commands they describe only an envelope, because
//! the real types are in crates that the command line does not link.

use super::guards::checks;
use super::rolling::survey;
use super::units::{journal as unit_journal, stay_up};
use super::{alerts, copy as copying, diagnose, engine, remote_node, repetition};
use crate::auth::token_sync::WholeRecords;
use crate::detectors::state_files;
use crate::detectors::worded::Worded;
use crate::detectors::{probes, spares};
use crate::http::v1::idempotency::store as idempotency;
use rhapsody_inspect::spares::results::Alike;
use rhapsody_inspect::spares::usage::Usages;
use rhapsody_procedures::files::Entry;
use rhapsody_readiness::NodeEvidence;
use rhapsody_readiness::tested::FencingRecord;
use serde::{Deserialize, Serialize};

pub use rhapsody_requests::readiness::CHECK_WITH_FACTS as CLUSTER_CHECK;
pub use rhapsody_requests::*;

/// The envelope that is declared as `Document`.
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

macro_rules! calls {
    ($($id:ident: $request:ty => $response:ty;)*) => {
        $(pub const $id: Call<$request, $response> = Call::new(rhapsody_requests::$id.name);)*
    };
}

calls! {
    ALERT_TEST_PART: Json<Option<String>> => Json<Vec<alerts::Delivery>>;
    CHECK_PART: Json<checks::Trial> => Json<checks::Outcome>;
    CLUSTER_CHECK_CIB: Json<String> => ();
    CLUSTER_CHECK_COMPARE: Json<Usages> => Json<spares::ByService>;
    CLUSTER_CHECK_FENCED: Json<FencingRecord> => ();
    CLUSTER_CHECK_FILES: Json<state_files::Swap> => Json<state_files::Report>;
    CLUSTER_CHECK_NODE: Nothing => Worded<NodeEvidence>;
    CLUSTER_CHECK_PREDICTION: Json<probes::sharing::Digest> => Json<probes::sharing::Answer>;
    CLUSTER_CHECK_READ: Nothing => Worded<NodeEvidence>;
    CLUSTER_CHECK_RESULTS: Json<(Worded<probes::Results>, Alike)> => ();
    CLUSTER_CHECK_USAGE: Nothing => Json<Usages>;
    CLUSTER_COPY_PART: Json<copying::Part> => Json<Result<copying::Response, String>>;
    CLUSTER_PROCEDURE_PART: Json<Option<Entry>> => Json<Result<Entry, String>>;
    CLUSTER_REMOVAL_PART: Json<super::access::removed::Request> => Json<super::access::removed::Response>;
    CLUSTER_STATE_PART: Json<()> => Json<repetition::Daemons>;
    CLUSTER_SURVEY_PART: Json<survey::Request> => Json<survey::Response>;
    DIAGNOSE_PART: Json<diagnose::node::Request> => Json<serde_json::Value>;
    ENGINE_SWITCH_PART: engine::task::Request => engine::task::Response;
    IDEMPOTENCY_PART: Json<(idempotency::Order, idempotency::Id, idempotency::Record)> => Json<idempotency::Response>;
    REMOTE_NODE_PART: Json<remote_node::host::Request> => Json<remote_node::host::Response>;
    SECRET_PREPARE: Json<String> => ();
    TOKEN_SYNC: WholeRecords => WholeRecords;
    UNIT_JOURNAL_PART: Json<unit_journal::Request> => Json<unit_journal::Excerpt>;
    UNIT_STAYS_UP_PART: Json<Vec<String>> => Json<stay_up::Endings>;
    VOLUME_PART: Json<super::volume::Part> => Json<Result<serde_json::Value, String>>;
}

/// Narrows a response to one of its variants. They have no tags, because the request determines which one comes.
pub const fn expecting<R, T, V>(call: Call<R, T>) -> Call<R, V> {
    Call::new(call.name)
}
