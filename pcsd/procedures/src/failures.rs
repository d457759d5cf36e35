//! What a cleanup removes from the CIB, for predictions.

use rhapsody_cib::{Cib, Element};
use rhapsody_ops::resource::tree;
use rhapsody_requests::resource::Cleanup;

/// The ids of the primitives that a cleanup or refresh covers. Without `strict`, a resource stands for its whole group
/// or clone.
pub fn covered_primitives(cib: &Cib, resource: Option<&str>, strict: bool) -> Vec<String> {
    let primitives = match resource.and_then(|id| tree::find(cib, id)) {
        Some(resource) if strict => tree::primitives_in(cib, resource),
        Some(resource) => tree::primitives_in(cib, tree::top(cib, resource)),
        None => tree::primitives(cib),
    };
    primitives.into_iter().map(|primitive| tree::id(cib, primitive)).collect()
}

/// Removes the fail counts and failure records that a cleanup covers.
pub fn forget_failures(cib: &mut Cib, cleanup: &Cleanup, interval_ms: Option<u64>) {
    let ids = match cleanup.resource.as_deref() {
        Some(orphan) if tree::find(cib, orphan).is_none() => vec![orphan.to_owned()],
        resource => covered_primitives(cib, resource, cleanup.strict),
    };
    let is_covered = |failure: FailedOperation<'_>| {
        ids.iter().any(|id| failure.instance.split(':').next() == Some(id.as_str()))
            && cleanup.operation.as_deref().is_none_or(|operation| operation == failure.operation)
            && interval_ms.is_none_or(|interval_ms| failure.interval_ms.parse::<u64>() == Ok(interval_ms))
    };
    let section = cleanup.node.as_deref().map_or(cib.status(), |node| cib.node_state(node));
    let elements = section.into_iter().flat_map(|section| cib.descendants(section));
    let failures: Vec<Element> =
        elements.filter(|element| FailedOperation::read(cib, *element).is_some_and(is_covered)).collect();
    failures.into_iter().for_each(|failure| cib.remove(failure));
}

/// The operation that a fail count or a failure record is about.
pub struct FailedOperation<'a> {
    /// The resource's id, which may have an instance number.
    pub instance: &'a str,
    pub operation: &'a str,
    pub interval_ms: &'a str,
}

impl<'a> FailedOperation<'a> {
    pub fn read(cib: &'a Cib, element: Element) -> Option<Self> {
        Self::from_fail_count(cib, element).or_else(|| Self::from_record(cib, element))
    }

    /// A fail count is named `fail-count-INSTANCE#OPERATION_INTERVAL`.
    fn from_fail_count(cib: &'a Cib, nvpair: Element) -> Option<Self> {
        let (key, interval_ms) = cib.attr(nvpair, "name")?.strip_prefix("fail-count-")?.rsplit_once('_')?;
        let (instance, operation) = key.split_once('#')?;
        Some(FailedOperation { instance, operation, interval_ms })
    }

    pub fn from_record(cib: &'a Cib, record: Element) -> Option<Self> {
        Some(FailedOperation {
            instance: cib.attr(record, "id")?.strip_suffix("_last_failure_0")?,
            operation: cib.attr(record, "operation")?,
            interval_ms: cib.attr(record, "interval").unwrap_or("0"),
        })
    }
}
