//! The engine for the distribution's Corosync and Pacemaker. Frequent requests use Pacemaker's IPC; the rest use its
//! tools.

mod cib_client;
mod corosync;
mod events;
mod fencing;
mod frame;
mod history;
mod hold;
mod idle;
mod import;
mod ipc;
mod log;
mod mirror;
mod patch;
mod qb;
mod service;
mod storage;
mod tools;

pub use service::{check_installed, is_remote_node, is_running};
pub use storage::cib_path;
pub use tools::is_replaced;

use crate::{
    AttributeUpdate, Capabilities, Change, Engine, EngineError, EngineKind, LinkState, LinkStatistics,
    Members, Pending, Result, Scope, Snapshot, Subscription, TicketValues, VersionKey, node_state,
};
use anyhow::Context;
use cib_client::{CibClient, Header, config_version};
use corosync::Counters;
use mirror::Mirror;
use rhapsody_api::core::{
    AttributeValue, ConfigVersion, CoreError, FenceAction, FenceEvent, PRIVATE, Quorum, REPORT_FAILURE,
};
use rhapsody_cib::Cib;
use rhapsody_conf::Conf;
use rhapsody_host::{Paths, files, text_file};
use rhapsody_status::Warning;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Mutex;
use tools::Tool;

/// The maximum number of attempts at a change that conflicts with concurrent changes.
const ATTEMPTS_MAX: usize = 20;

pub struct Pacemaker {
    paths: Paths,
    client: Arc<CibClient>,
    fencer: ipc::Client,
    history: Arc<history::History>,
    mirror: Mutex<Option<Mirror>>,
    last_snapshot: Mutex<Option<Snapshot>>,
    observation: Mutex<Option<idle::Observation>>,
}

impl Pacemaker {
    pub fn new(paths: &Paths) -> Pacemaker {
        Pacemaker {
            paths: paths.clone(),
            client: Arc::new(CibClient::new()),
            fencer: ipc::Client::new(&fencing::FENCED),
            history: Arc::default(),
            mirror: Mutex::default(),
            last_snapshot: Mutex::default(),
            observation: Mutex::default(),
        }
    }

    fn conf(&self) -> anyhow::Result<Conf> {
        let path = self.paths.corosync_conf();
        let context = || format!("cannot read {}", path.display());
        Conf::parse(&text_file::read(&path).with_context(context)?).with_context(context)
    }

    /// Returns the mirror, and starts it if necessary.
    async fn mirror(&self) -> Result<Mirror> {
        let mut slot = self.mirror.lock().await;
        match slot.clone().filter(Mirror::is_alive) {
            Some(mirror) => Ok(mirror),
            None => Ok(slot.insert(Mirror::start(self.client.clone(), self.history.clone()).await?).clone()),
        }
    }

    /// Returns a CIB that is at least as new as `header`.
    async fn cib_at(&self, header: &Header) -> Result<Cib> {
        let mirror = self.mirror.lock().await.clone().filter(Mirror::is_alive);
        if let Some(mirror) = mirror
            && let Some(cib) = mirror.at(header).await
        {
            return Ok(cib);
        }
        self.client.cib().await
    }

    async fn cib(&self) -> Result<Cib> {
        self.cib_at(&self.client.header().await?).await
    }

    /// Fails for an unknown node. Some tools accept any name, and make Pacemaker remember it as a node.
    async fn check_node(&self, node: Option<&str>) -> Result<()> {
        let Some(node) = node else { return Ok(()) };
        if self.conf()?.settings().nodes.iter().any(|listed| listed.name == node)
            || self.cib().await?.node_state(node).is_some()
        {
            return Ok(());
        }
        Err(EngineError::Core(CoreError::UnknownNode { node: node.to_owned() }))
    }

    async fn clear_history(&self, tool: Tool, Scope { resource, node, strict }: Scope) -> Result<()> {
        const NO_SUCH_OBJECT: i32 = 105;
        self.check_node(node.as_deref()).await?;
        let output = tool
            .option("--resource", resource.as_ref())
            .option("--node", node)
            .flag("--force", strict)
            .output()
            .await?;
        match resource.filter(|_| output.code == Some(NO_SUCH_OBJECT)) {
            Some(resource) => Err(EngineError::Core(CoreError::UnknownResource { resource })),
            None => output.success().map(drop),
        }
    }
}

impl Engine for Pacemaker {
    fn capabilities(&self) -> &'static Capabilities {
        Capabilities::of(EngineKind::Pacemaker)
    }

    fn snapshot(&self) -> Pending<'_, Snapshot> {
        Box::pin(async move {
            if !tools::use_ipc() {
                // Without IPC, reading the version costs as much as reading the CIB, so nothing is cached.
                return Ok(Snapshot {
                    cib: hold::hidden(self.client.cib().await?).to_xml().into(),
                    key: None,
                });
            }
            let header = self.client.header().await?;
            let key = Some(header.key());
            let mut last = self.last_snapshot.lock().await;
            match &*last {
                Some(snapshot) if snapshot.key == key => return Ok(snapshot.clone()),
                // A process that reads a second version will probably read more, so start the mirror.
                Some(_) => drop(self.mirror().await?),
                None => {}
            }
            Ok(last
                .insert(Snapshot { cib: hold::hidden(self.cib_at(&header).await?).to_xml().into(), key })
                .clone())
        })
    }

    fn version(&self) -> Pending<'_, Option<VersionKey>> {
        Box::pin(
            async move { Ok(if tools::use_ipc() { Some(self.client.header().await?.key()) } else { None }) },
        )
    }

    fn apply(&self, change: Change) -> Pending<'_, ConfigVersion> {
        Box::pin(async move { self.client.apply(&change).await })
    }

    fn upgrade_schema(&self, user: String) -> Pending<'_, bool> {
        Box::pin(async move {
            Tool::new("cibadmin", &["--upgrade", "--force"]).user(&user).run().await.map(|()| true)
        })
    }

    fn subscribe(&self, since: u64) -> Pending<'_, Subscription> {
        Box::pin(async move { Ok(self.history.subscribe(since, self.mirror().await?.ended())) })
    }

    fn wait_idle(&self, timeout: Duration) -> Pending<'_, ()> {
        Box::pin(self.await_idle(timeout))
    }

    fn warnings(&self) -> Pending<'_, Vec<Warning>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    fn simulate(&self, cib: Cib) -> Pending<'_, String> {
        Box::pin(
            Tool::new("crm_simulate", &["--xml-pipe", "--run"]).input(import::prepare(cib).to_xml()).text(),
        )
    }

    fn obstacles(&self, cib: Cib, node: String) -> Pending<'_, Vec<String>> {
        Box::pin(async move {
            let mut obstacles = import::obstacles(cib, &node).await?;
            // Corosync is stricter about its file than the embedded core, and checks the directory of its log too.
            let _ = std::fs::create_dir_all(self.paths.at(self.paths.corosync_log_directory()));
            let test = Tool::new("corosync", &["-t"]).output().await?;
            if test.code != Some(0) {
                obstacles
                    .push(format!("Corosync refuses corosync.conf: {}", test.reason().replace('\n', "; ")));
            }
            Ok(obstacles)
        })
    }

    fn local_node(&self) -> Pending<'_, String> {
        Box::pin(async move {
            let nodes = self.conf()?.settings().nodes;
            let cached = std::fs::read_to_string(self.paths.node_name()).ok();
            if let Some(name) = cached.filter(|name| nodes.iter().any(|node| node.name == *name)) {
                return Ok(name);
            }
            let local = corosync::quorum()
                .await?
                .members
                .into_iter()
                .find(|member| member.local)
                .ok_or(EngineError::NotRunning)?;
            let name =
                nodes.into_iter().find(|node| node.id == local.id).map_or(local.name, |node| node.name);
            let _ = files::write_volatile(&self.paths.node_name(), name.as_bytes(), 0o644);
            Ok(name)
        })
    }

    fn members(&self) -> Pending<'_, Members> {
        Box::pin(async move {
            let dc = node_state::dc(&self.cib().await?).map(str::to_owned);
            let (quorum, counters, local) =
                tokio::try_join!(corosync::quorum(), Counters::read(), self.local_node())?;
            let members = self
                .conf()?
                .settings()
                .nodes
                .into_iter()
                .map(|node| counters.member(node, &quorum))
                .collect();
            Ok(Members { view: quorum.view, dc, local, members })
        })
    }

    fn quorum(&self) -> Pending<'_, Quorum> {
        Box::pin(corosync::quorum())
    }

    fn link_statistics(&self) -> Pending<'_, LinkStatistics> {
        Box::pin(async move {
            let (members, counters) = tokio::try_join!(self.members(), Counters::read())?;
            Ok(LinkStatistics {
                links: LinkState::all(&members),
                sent_packets: counters.total(".tx_total_packets"),
                received_packets: counters.total(".rx_total_packets"),
                send_errors: counters.total(".tx_total_errors"),
            })
        })
    }

    fn statistics(&self) -> Pending<'_, serde_json::Value> {
        Box::pin(async { Ok(Counters::read().await?.0.into_iter().collect()) })
    }

    fn reload(&self, timeout: Duration) -> Pending<'_, ()> {
        Box::pin(async move {
            let output = Tool::new("corosync-cfgtool", &["-R"]).timeout(timeout).output().await?;
            if output.code == Some(0) {
                Ok(())
            } else {
                Err(EngineError::Core(CoreError::Refused { text: output.reason() }))
            }
        })
    }

    fn set_expected_votes(&self, votes: u32) -> Pending<'_, ()> {
        Box::pin(Tool::new("corosync-quorumtool", &["-e", &votes.to_string()]).run())
    }

    fn cancel_wait_for_all(&self) -> Pending<'_, ()> {
        Box::pin(async move {
            let quorum = corosync::quorum().await?;
            if quorum.quorate || !quorum.flags.iter().any(|flag| flag == "WaitForAll") {
                return Err(EngineError::Failed(
                    "the cluster is not waiting for nodes to establish quorum".to_owned(),
                ));
            }
            // The caller has declared the missing nodes down.
            for member in self.members().await?.members.into_iter().filter(|member| !member.online) {
                self.confirm_fenced(member.name).await?;
            }
            Tool::new("corosync-cmapctl", &["-s", "quorum.cancel_wait_for_all", "u8", "1"]).run().await
        })
    }

    fn purge_node(&self, node: String) -> Pending<'_, ()> {
        Box::pin(Tool::new("crm_node", &["--force"]).option("--remove", Some(node)).run())
    }

    fn cleanup(&self, scope: Scope, operation: Option<String>, interval_ms: Option<u64>) -> Pending<'_, ()> {
        let tool = Tool::new("crm_resource", &["--cleanup"])
            .option("--operation", operation)
            .option("--interval", interval_ms.map(|ms| format!("{ms}ms")));
        Box::pin(self.clear_history(tool, scope))
    }

    fn refresh(&self, scope: Scope) -> Pending<'_, ()> {
        Box::pin(self.clear_history(Tool::new("crm_resource", &["--refresh"]), scope))
    }

    fn keep_stopped(&self, resources: Vec<String>, lease: Duration, holder: u64) -> Pending<'_, ()> {
        Box::pin(async move {
            let mut result = Ok(());
            for _ in 0..ATTEMPTS_MAX {
                let old = self.cib().await?;
                let mut new = old.clone();
                hold::update(
                    &mut new,
                    &resources,
                    lease.as_secs_f64().ceil() as i64,
                    holder,
                    rhapsody_host::unix_seconds() as i64,
                );
                let Some(patch) = rhapsody_cib::patch::diff(&old, &new) else { return Ok(()) };
                let base = config_version(old.version());
                result = self
                    .apply(Change { patch, base, force: false, user: "root".to_owned(), groups: Vec::new() })
                    .await
                    .map(drop);
                if !matches!(result, Err(EngineError::Core(CoreError::Stale { .. }))) {
                    break;
                }
            }
            result
        })
    }

    fn attribute(&self, name: String, node: Option<String>) -> Pending<'_, Vec<AttributeValue>> {
        Box::pin(async move {
            let query = Tool::new("attrd_updater", &["--query", "--all", "--output-as=xml"]);
            let output = query.option("--name", Some(&name)).output().await?;
            if output.code != Some(0) && output.stdout.contains("does not exist") {
                return Ok(Vec::new());
            }
            let response = tools::parse(&output.success()?)?;
            let value = |element| {
                let host = response
                    .attr(element, "host")
                    .filter(|host| node.as_deref().is_none_or(|node| node == *host))?;
                let value =
                    response.attr(element, "value").filter(|value| !value.is_empty()).map(str::to_owned);
                Some(AttributeValue { node: host.to_owned(), name: name.clone(), value })
            };
            Ok(response.descendants(response.root()).filter_map(value).collect())
        })
    }

    fn set_attribute(&self, update: AttributeUpdate) -> Pending<'_, ()> {
        Box::pin(async move {
            let AttributeUpdate { node, name, value, dampen_ms } = update;
            self.check_node(node.as_deref()).await?;
            let tool = match name.strip_prefix(REPORT_FAILURE) {
                Some(resource) => Tool::new("crm_resource", &["--fail"]).option("--resource", Some(resource)),
                None => Tool::new("attrd_updater", &[])
                    .option("--name", Some(&name))
                    .flag("--delete", value.is_none())
                    .option("--update", value)
                    .flag("--private", dampen_ms == Some(PRIVATE))
                    .option("--delay", dampen_ms.filter(|ms| *ms != PRIVATE).map(|ms| format!("{ms}ms"))),
            };
            tool.option("--node", node).run().await
        })
    }

    fn set_ticket(&self, ticket: String, values: Option<TicketValues>) -> Pending<'_, ()> {
        Box::pin(async move {
            let tool = || Tool::new("crm_ticket", &["--force"]).option("--ticket", Some(&ticket));
            let Some(values) = values else { return tool().flag("--cleanup", true).run().await };
            for (name, value) in values {
                let option = if value.is_some() { "--set-attr" } else { "--delete-attr" };
                tool().option(option, Some(name)).option("--attr-value", value).run().await?;
            }
            Ok(())
        })
    }

    fn fence(&self, node: String, action: FenceAction) -> Pending<'_, ()> {
        Box::pin(fencing::fence(node, action))
    }

    fn confirm_fenced(&self, node: String) -> Pending<'_, ()> {
        Box::pin(async move {
            self.check_node(Some(&node)).await?;
            Tool::new("stonith_admin", &[]).option("--confirm", Some(node)).run().await
        })
    }

    fn fence_history(&self) -> Pending<'_, Vec<FenceEvent>> {
        Box::pin(async move { Ok(crate::without_hidden(&self.paths, fencing::history(&self.fencer).await?)) })
    }

    fn clean_fence_history(&self, node: Option<String>) -> Pending<'_, ()> {
        Box::pin(
            Tool::new("stonith_admin", &["--cleanup"])
                .option("--history", node.as_deref().or(Some("*")))
                .run(),
        )
    }

    fn audit(&self, user: String, command: String) -> Pending<'_, ()> {
        self.history.publish(events::command(&user, &command));
        Box::pin(async { Ok(()) })
    }
}
