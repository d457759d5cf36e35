//! The nodes of the cluster and their state, combined from corosync.conf, Corosync and the CIB.

use super::Pacemaker;
use super::corosync::{self, Counters};
use super::tools::Tool;
use crate::{Engine, EngineError, Members, Result, node_state};
use rhapsody_conf::Node;
use rhapsody_host::files;
use rhapsody_reports::core::{CoreError, Member, Quorum};

impl Pacemaker {
    /// This node's name. Corosync is asked once, and the name is cached in the runtime directory.
    pub(super) async fn find_local_node(&self) -> Result<String> {
        let nodes = self.conf()?.settings().nodes;
        let cached = std::fs::read_to_string(self.paths.node_name()).ok();
        if let Some(name) = cached.filter(|name| nodes.iter().any(|node| node.name == *name)) {
            return Ok(name);
        }
        let members = corosync::quorum().await?.members;
        let local = members.into_iter().find(|member| member.local).ok_or(EngineError::NotRunning)?;
        let name = nodes.into_iter().find(|node| node.id == local.id).map_or(local.name, |node| node.name);
        // If the cache cannot be written, the next call asks Corosync again.
        let _ = files::write_volatile(&self.paths.node_name(), name.as_bytes(), 0o644);
        Ok(name)
    }

    pub(super) async fn read_members(&self) -> Result<Members> {
        let dc = node_state::dc(&self.current_cib().await?).map(str::to_owned);
        let (quorum, counters, local) =
            tokio::try_join!(corosync::quorum(), Counters::read(), self.local_node())?;
        let nodes = self.conf()?.settings().nodes;
        let members = nodes.into_iter().map(|node| to_member(node, &quorum, &counters)).collect();
        Ok(Members { view: quorum.view, dc, local, members })
    }

    /// The configured name of a node that may be written in another case. Fails for an unknown node, because some tools
    /// accept any name, and make Pacemaker remember it as a node.
    pub(super) async fn known_node(&self, node: Option<String>) -> Result<Option<String>> {
        let Some(node) = node else { return Ok(None) };
        let is_meant = |name: &String| name.eq_ignore_ascii_case(&node);
        let mut name = self.conf()?.settings().nodes.into_iter().map(|listed| listed.name).find(is_meant);
        if name.is_none() {
            // Remote and guest nodes are only in the CIB.
            let cib = self.current_cib().await?;
            name = crate::node_state::all(&cib).map(|(name, _)| name.to_owned()).find(is_meant);
        }
        name.map(Some).ok_or(EngineError::Core(CoreError::UnknownNode { node }))
    }

    /// When any node joins, the DC lists all nodes of corosync.conf in the CIB, and fences those without a state.
    pub(super) async fn record_as_down(&self, id: u32, name: String) -> Result<()> {
        let current = self.current_cib().await?;
        let mut listed = current.nodes().into_iter().flat_map(|nodes| current.children(nodes));
        // The cluster may have met this node before, and then it has to be fenced.
        if current.node_state(&name).is_some()
            || listed.any(|node| current.attr(node, "uname") == Some(&name))
        {
            return Ok(());
        }
        let id = id.to_string();
        let identity = [("id", id.as_str()), ("uname", name.as_str())];
        let down = [("in_ccm", "false"), ("crmd", "offline"), ("join", "down"), ("expected", "down")];
        create("status", "node_state", &[&identity[..], &down[..]].concat()).await?;
        // Otherwise a node that starts would list it in its own CIB, which then replaces the cluster's and its status.
        create("nodes", "node", &identity).await
    }

    /// Confirms the missing nodes as fenced, because the caller has declared them down, and cancels `wait_for_all`.
    pub(super) async fn unblock_quorum(&self) -> Result<()> {
        let quorum = corosync::quorum().await?;
        if quorum.quorate || !quorum.flags.iter().any(|flag| flag == "WaitForAll") {
            let reason = "the cluster is not waiting for nodes to establish quorum";
            return Err(EngineError::Failed(reason.to_owned()));
        }
        for member in self.members().await?.members {
            if !member.online {
                self.confirm_fenced(member.name).await?;
            }
        }
        Tool::new("corosync-cmapctl", &["-s", "quorum.cancel_wait_for_all", "u8", "1"]).run().await
    }
}

async fn create(section: &str, name: &str, attributes: &[(&str, &str)]) -> Result<()> {
    let mut cib = rhapsody_cib::Cib::empty();
    let root = cib.root();
    let element = cib.append(root, name);
    for (attribute, value) in attributes {
        cib.set_attr(element, attribute, value);
    }
    Tool::new("cibadmin", &["--create", "--xml-pipe"])
        .option("--scope", section)
        .input(cib.compact(element))
        .run()
        .await
}

fn to_member(node: Node, quorum: &Quorum, counters: &Counters) -> Member {
    let id = node.id;
    let online = quorum.members.iter().any(|member| member.id == id);
    let (link_numbers, addresses): (Vec<u8>, _) = node.addresses.into_iter().unzip();
    let links = link_numbers.iter().map(|link| counters.is_connected(id, *link).unwrap_or(online)).collect();
    Member {
        id,
        name: node.name,
        addresses,
        online,
        links,
        link_numbers,
        // Only the embedded core has these.
        incarnation: 0,
        cannot_persist: false,
    }
}
