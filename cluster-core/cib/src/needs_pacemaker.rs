//! The one list of the resources that only Pacemaker can run. The engine switch, the verdict on a saved cluster,
//! `cluster verify`, `cluster check`, the status and the packages all read it.
//!
//! It works on every schema. A value counts even if a rule applies it only at times, and so does a disabled resource.

use crate::{Cib, nvpair};
use rhapsody_xml::Element;
use std::fmt;

/// What a resource uses that the embedded engine lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Need {
    RemoteNodes,
    Bundles,
    /// The daemons behind these agents link Corosync's libraries.
    Dlm,
    LegacyAgents,
}

impl Need {
    /// Its name in messages, which is a plural.
    pub fn description(self) -> &'static str {
        match self {
            Need::RemoteNodes => "remote and guest nodes",
            Need::Bundles => "bundles with a primitive",
            Need::Dlm => "DLM and cluster file systems",
            Need::LegacyAgents => "nagios, upstart and rkt resources",
        }
    }
}

/// A primitive or a bundle that needs Pacemaker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Resource<'a> {
    pub id: &'a str,
    pub need: Need,
}

impl fmt::Display for Resource<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (id, need) = (self.id.escape_debug(), self.need.description());
        write!(
            f,
            "Resource '{id}' needs the Pacemaker engine, because the embedded engine does not support {need}"
        )
    }
}

/// The resources that need Pacemaker, in the order of the configuration.
pub fn all(cib: &Cib) -> Vec<Resource<'_>> {
    let elements = cib.resources().into_iter().flat_map(|section| cib.descendants(section));
    let resource = |element| {
        let need = match cib.name(element) {
            "bundle" if cib.child(element, "primitive").is_some() => Some(Need::Bundles),
            "bundle" => cib.child(element, "rkt").map(|_| Need::LegacyAgents),
            "primitive" => need_of_primitive(cib, element),
            _ => None,
        }?;
        Some(Resource { id: cib.attr(element, "id").unwrap_or_default(), need })
    };
    elements.filter_map(resource).collect()
}

fn need_of_primitive(cib: &Cib, primitive: Element) -> Option<Need> {
    let template = cib.template_of(primitive);
    let has = |kind: &str, name: &str, is_wanted: &dyn Fn(&str) -> bool| {
        // The agent also gets the parameters of its group and its clone.
        let parents = std::iter::successors(cib.parent(primitive), |it| cib.parent(*it));
        let owners = std::iter::once(primitive)
            .chain(template)
            .chain(parents.filter(|_| kind == "instance_attributes"));
        let blocks = owners.flat_map(|it| cib.children_named(it, kind));
        let mut is_found = false;
        for block in blocks.filter_map(|block| crate::rules::referenced(cib, block)) {
            nvpair::values_of(cib, block, &mut |other, value| is_found |= other == name && is_wanted(value));
        }
        is_found
    };
    if has("meta_attributes", "remote-node", &|node| !node.is_empty()) {
        return Some(Need::RemoteNodes);
    }
    let parameter_is = |name, wanted| has("instance_attributes", name, &|value| value == wanted);
    let is_mounted_with =
        |option| has("instance_attributes", "options", &|list| list.split(',').any(|it| it.trim() == option));
    let attribute = |name| cib.attr(template.unwrap_or(primitive), name).unwrap_or_default();
    let agent = attribute("type");
    // Sites copy agents to providers of their own, so only the remote agent, which is built in, is known by its provider.
    let uses_dlm = match (attribute("class"), agent.strip_suffix(".service").unwrap_or(agent)) {
        ("ocf", "remote") if attribute("provider") == "pacemaker" => return Some(Need::RemoteNodes),
        ("nagios" | "upstart", _) => return Some(Need::LegacyAgents),
        ("ocf", "controld" | "lvmlockd" | "o2cb" | "clvm" | "clvmd" | "cmirrord") => true,
        ("systemd" | "service" | "lsb", "dlm" | "cman" | "clvm" | "clvmd" | "cmirrord") => true,
        // DLM may be started at boot, so that only its users show in the CIB.
        ("ocf", "LVM-activate") => {
            parameter_is("vg_access_mode", "lvmlockd") || parameter_is("vg_access_mode", "clvmd")
        }
        // OCFS2 has a lock manager of its own, which it uses by default and which works beside any engine.
        ("ocf", "Filesystem") => {
            parameter_is("fstype", "gfs2") && !is_mounted_with("lockproto=lock_nolock")
                || parameter_is("fstype", "ocfs2") && is_mounted_with("cluster_stack=pcmk")
        }
        _ => false,
    };
    uses_dlm.then_some(Need::Dlm)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn needs(resources: &str) -> Vec<(String, Need)> {
        let xml = format!("<cib><configuration><resources>{resources}</resources></configuration></cib>");
        all(&Cib::parse(&xml).unwrap()).iter().map(|it| (it.id.to_owned(), it.need)).collect()
    }

    /// The primitive `x`, from `class:provider:type` and its parameters.
    fn primitive(line: &str) -> String {
        let mut words = line.split(' ');
        let [class, provider, agent] = Vec::from_iter(words.next().unwrap().split(':'))[..] else { panic!() };
        let pairs = words.map(|word| word.split_once('=').unwrap());
        let pairs: String =
            pairs.map(|(name, value)| format!("<nvpair name='{name}' value='{value}'/>")).collect();
        format!(
            "<primitive id='x' class='{class}' provider='{provider}' type='{agent}'>
               <instance_attributes>{pairs}</instance_attributes></primitive>"
        )
    }

    #[test]
    fn dlm_is_found_by_its_daemons_and_by_its_users() {
        for line in [
            "ocf:pacemaker:controld",
            "ocf:site:controld",
            "ocf:heartbeat:lvmlockd",
            "ocf:lvm2:clvmd",
            "systemd::dlm.service",
            "lsb::clvmd",
            "ocf:heartbeat:LVM-activate vg_access_mode=lvmlockd",
            "ocf:heartbeat:Filesystem fstype=gfs2 options=noatime",
            "ocf:heartbeat:Filesystem fstype=ocfs2 options=cluster_stack=pcmk",
        ] {
            let clone = format!("<master id='c'><group id='g'>{}</group></master>", primitive(line));
            assert_eq!(needs(&clone), [("x".to_owned(), Need::Dlm)], "{line}");
        }
    }

    #[test]
    fn similar_resources_need_nothing() {
        for line in [
            "ocf:site:remote",
            "ocf:heartbeat:LVM-activate vg_access_mode=system_id",
            "ocf:heartbeat:Filesystem fstype=xfs directory=gfs2",
            "ocf:heartbeat:Filesystem fstype=gfs2 options=noatime,lockproto=lock_nolock",
            "ocf:heartbeat:Filesystem fstype=ocfs2",
            "ocf:heartbeat:Dummy remote-node=guest",
        ] {
            assert_eq!(needs(&primitive(line)), [], "{line}");
        }
        assert_eq!(needs("<bundle id='b'><podman image='i'/></bundle>"), []);
        assert_eq!(needs("<template id='unused' class='ocf' provider='pacemaker' type='remote'/>"), []);
    }

    #[test]
    fn templates_and_references_are_followed() {
        let found = needs(
            "<template id='t' class='ocf' provider='pacemaker' type='remote'/>
             <template id='fs' class='ocf' provider='heartbeat' type='Filesystem'>
               <instance_attributes id='i'><nvpair id='p' name='fstype' value='gfs2'/></instance_attributes>
               <meta_attributes id='m'><nvpair id='n' name='note' value='guest'/></meta_attributes>
             </template>
             <primitive id='annex' template='t'/>
             <primitive id='data' template='fs'/>
             <primitive id='logs' class='ocf' type='Filesystem'><instance_attributes id-ref='i'/></primitive>
             <primitive id='vm'><meta_attributes><nvpair id-ref='n' name='remote-node'/></meta_attributes></primitive>
             <bundle id='boxes'><primitive id='app'/></bundle>
             <clone id='c'><instance_attributes id-ref='i'/>
               <group id='g'><primitive id='heir' class='ocf' type='Filesystem'/></group></clone>
             <bundle id='pod'><rkt image='i'/></bundle>
             <primitive id='probe' class='nagios' type='check_tcp'/>",
        );
        let expected = [
            ("annex", Need::RemoteNodes),
            ("data", Need::Dlm),
            ("logs", Need::Dlm),
            ("vm", Need::RemoteNodes),
            ("boxes", Need::Bundles),
            ("heir", Need::Dlm),
            ("pod", Need::LegacyAgents),
            ("probe", Need::LegacyAgents),
        ];
        assert_eq!(found, expected.map(|(id, need)| (id.to_owned(), need)));
    }
}
