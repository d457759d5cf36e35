//! Reads the CIB for completion, and lists the names of its objects.

use super::TIMEOUT;
use crate::live::{Live, Remote, environment};
use rhapsody_api::core::{Request, Response};
use rhapsody_cib::{Cib, Element};
use rhapsody_engine::session::Session;
use rhapsody_rest as rest;
use rhapsody_rest::state::CibOf;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::cell::OnceCell;
use std::collections::BTreeSet;

/// The CIB of the file given with `-f`, or else of the live cluster. It is read on first use.
pub struct LazyCib<'a> {
    file: Option<&'a str>,
    pub remote: Option<Remote>,
    cib: OnceCell<Option<Cib>>,
}

impl<'a> LazyCib<'a> {
    pub fn new(file: Option<&'a str>, host: Option<&str>) -> Self {
        let default_hosts = environment::default_hosts().filter(|_| file.is_none());
        let remote = Remote::new(host, default_hosts.as_deref()).map(|remote| remote.within(TIMEOUT));
        LazyCib { file, remote, cib: OnceCell::new() }
    }

    /// Returns `None` if the CIB cannot be read.
    pub fn get(&self) -> Option<&Cib> {
        self.cib.get_or_init(|| read_cib(self.file, self.remote.as_ref())).as_ref()
    }
}

fn read_cib(file: Option<&str>, remote: Option<&Remote>) -> Option<Cib> {
    let text = match file {
        Some(path) => rhapsody_host::text_file::read(path.as_ref()).ok()?,
        None => read_live_cib(remote)?,
    };
    Cib::parse(&text).ok()
}

/// Reads the live CIB. The engine's socket is faster than pcsd, but only root may use it.
fn read_live_cib(remote: Option<&Remote>) -> Option<String> {
    if remote.is_none()
        && crate::live::is_root()
        && let Ok(mut core) = Session::connect("rhapsody completion")
    {
        core.set_timeout(TIMEOUT).ok()?;
        if let Ok(Response::Snapshot { cib }) = core.request(Request::Snapshot) {
            return Some(cib);
        }
    }
    ask(remote, rest::CLUSTER_CIB, &CibOf::default())
}

/// Runs a read on the remote host, or without one on this machine.
pub fn ask<R: Serialize, T: DeserializeOwned>(
    remote: Option<&Remote>,
    call: rest::Call<R, T>,
    request: &R,
) -> Option<T> {
    let task = match remote {
        Some(remote) => remote.run_for(call, request, TIMEOUT),
        None => Live::local().ok()?.run_for(call, request, TIMEOUT),
    };
    call.answer(task.ok()?.result).ok()
}

/// A kind of object in the CIB.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind<'a> {
    Node,
    Tag,
    Constraint,
    Group,
    FenceDevice,
    /// Any resource that is not a fence device.
    Resource,
    /// Any element of the configuration with this name, such as `alert`.
    Element(&'a str),
}

impl<'a> Kind<'a> {
    /// Parses the argument of `completion names`. Any other word than the documented ones is an element name.
    pub fn from_argument(word: &'a str) -> Self {
        match word {
            "nodes" => Kind::Node,
            "tags" => Kind::Tag,
            "constraints" => Kind::Constraint,
            "groups" => Kind::Group,
            "stonith" => Kind::FenceDevice,
            "resources" => Kind::Resource,
            name => Kind::Element(name),
        }
    }

    /// Returns the word that the shell shows next to a candidate of this kind.
    pub fn label(self) -> &'a str {
        match self {
            Kind::Node => "node",
            Kind::Tag => "tag",
            Kind::Constraint => "constraint",
            Kind::Group => "group",
            Kind::FenceDevice => "stonith",
            Kind::Resource => "resource",
            Kind::Element(name) => name,
        }
    }
}

/// Returns the names of all objects of a kind: the `uname` of a node, and the `id` of anything else.
pub fn names(cib: &Cib, kind: Kind<'_>) -> BTreeSet<String> {
    let elements: Vec<Element> = match kind {
        Kind::Node => {
            cib.nodes().into_iter().flat_map(|section| cib.children_named(section, "node")).collect()
        }
        Kind::Tag => section_children(cib, "tags"),
        Kind::Constraint => section_children(cib, "constraints"),
        Kind::Group => select(cib, cib.resources(), |e| cib.name(e) == "group"),
        Kind::FenceDevice => select(cib, cib.resources(), |e| is_fence_device(cib, e)),
        Kind::Resource => select(cib, cib.resources(), |e| is_resource(cib, e) && !is_fence_device(cib, e)),
        Kind::Element(name) => select(cib, cib.configuration(), |e| cib.name(e) == name),
    };
    let name_attribute = if kind == Kind::Node { "uname" } else { "id" };
    elements.into_iter().filter_map(|e| cib.attr(e, name_attribute)).map(str::to_owned).collect()
}

fn section_children(cib: &Cib, section_name: &str) -> Vec<Element> {
    let sections = cib.descendants(cib.root()).filter(|e| cib.name(*e) == section_name);
    sections.flat_map(|section| cib.children(section)).collect()
}

/// Returns the matching elements at any depth of `section`.
fn select(cib: &Cib, section: Option<Element>, is_match: impl Fn(Element) -> bool) -> Vec<Element> {
    section.into_iter().flat_map(|section| cib.descendants(section)).filter(|e| is_match(*e)).collect()
}

fn is_resource(cib: &Cib, element: Element) -> bool {
    matches!(cib.name(element), "primitive" | "group" | "clone" | "master" | "bundle")
}

fn is_fence_device(cib: &Cib, element: Element) -> bool {
    cib.name(element) == "primitive" && cib.attr(element, "class") == Some("stonith")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_filtered_by_kind() {
        let cib = Cib::parse(
            "<cib><configuration><nodes><node id='1' uname='n1'/></nodes><resources>
             <primitive id='fence' class='stonith'/><primitive id='vip' class='ocf'/>
             <group id='g'><primitive id='a' class='ocf'/></group></resources></configuration></cib>",
        )
        .unwrap();
        let names_of = |kind| Vec::from_iter(names(&cib, Kind::from_argument(kind))).join(" ");
        assert_eq!(names_of("nodes"), "n1");
        assert_eq!(names_of("resources"), "a g vip");
        assert_eq!(names_of("stonith"), "fence");
        assert_eq!(names_of("groups"), "g");
    }
}
