//! The states that resources must reach after an operation for `--wait` to succeed.
//!
//! Each operation in [`crate::table`] that changes the CIB declares them with one of these functions.

use crate::resource::{moving, tree};
use crate::{ids, nvset};
use rhapsody_cib::Cib;

/// The state that a change requests for a resource.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Wish {
    /// Any state is accepted, unless the change leaves the resource stopped by a failure.
    Any,
    /// The resource must be running.
    Running,
    /// The resource must be stopped.
    Stopped,
    /// If the resource was running, it must run on `to`. Without `to`, it must run on another node than before.
    Moved {
        to: Option<String>,
        /// The move concerns only the promoted role.
        promoted: bool,
    },
    /// If the resource was running, it must run, but not on `from`. Without `from`, it must leave its previous node.
    Banned {
        from: Option<String>,
        /// The ban concerns only the promoted role.
        promoted: bool,
    },
}

/// A resource, and the state that it must have when the wait ends.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Awaited {
    pub resource: String,
    /// The expected state.
    pub wish: Wish,
}

fn expect_one(resource: &str, wish: Wish) -> Vec<Awaited> {
    vec![Awaited { resource: resource.to_owned(), wish }]
}

/// For changes after which no resource is checked.
pub fn nothing<R>(_: &R, _: &Cib) -> Vec<Awaited> {
    Vec::new()
}

/// Accepts any state of the resource, except a stop that a failure has caused.
pub fn any(resource: &str) -> Vec<Awaited> {
    expect_one(resource, Wish::Any)
}

/// The expected state of a resource that was created or replaced: stopped if it is disabled, any state if one of its
/// members is disabled, and otherwise running.
pub fn started(resource: &str, cib: &Cib) -> Vec<Awaited> {
    if is_disabled(cib, resource) {
        return expect_one(resource, Wish::Stopped);
    }
    let primitives = tree::find(cib, resource).map(|element| tree::primitives_in(cib, element));
    let has_disabled_member =
        primitives.into_iter().flatten().any(|primitive| is_disabled(cib, &tree::id(cib, primitive)));
    expect_one(resource, if has_disabled_member { Wish::Any } else { Wish::Running })
}

/// Expects the same state of each named resource. A tag stands for its members.
pub fn each(resources_or_tags: &[String], wish: Wish, cib: &Cib) -> Vec<Awaited> {
    let resources = resources_or_tags.iter().flat_map(|id| expand_tag(cib, id));
    resources.map(|resource| Awaited { resource, wish: wish.clone() }).collect()
}

/// The ids of a tag's members, or `id` itself if it is not a tag.
fn expand_tag(cib: &Cib, id: &str) -> Vec<String> {
    match ids::find(cib, id) {
        Some(tag) if cib.name(tag) == "tag" => {
            cib.children(tag).filter_map(|member| cib.attr(member, "id")).map(str::to_owned).collect()
        }
        _ => vec![id.to_owned()],
    }
}

/// The expected state after `resource move`.
pub fn moved(request: &moving::Request) -> Vec<Awaited> {
    expect_one(&request.resource_id, Wish::Moved { to: request.node.clone(), promoted: request.master })
}

/// The expected state after `resource ban`.
pub fn banned(request: &moving::Request) -> Vec<Awaited> {
    expect_one(&request.resource_id, Wish::Banned { from: request.node.clone(), promoted: request.master })
}

/// As [`any`], for the clone that contains the resource.
pub fn clone_of(resource: &str, cib: &Cib) -> Vec<Awaited> {
    let clone = tree::find(cib, resource).and_then(|inner| tree::parent(cib, inner));
    clone.map(|clone| any(&tree::id(cib, clone))).unwrap_or_default()
}

/// Whether the resource or one of its ancestors has `target-role=Stopped`.
fn is_disabled(cib: &Cib, id: &str) -> bool {
    let stopped = |element| {
        nvset::value(cib, element, "meta_attributes", "target-role")
            .is_some_and(|role| role.eq_ignore_ascii_case("stopped"))
    };
    std::iter::successors(tree::find(cib, id), |inner| tree::parent(cib, *inner)).any(stopped)
}
