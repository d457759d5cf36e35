//! Builds one status: first queries the engine, and then, on a blocking thread, computes and formats the result.

use super::{CacheKey, Options, Rendered};
use crate::app::App;
use crate::auth::{User, token_sync};
use crate::link_quality::{self, LinkQuality};
use crate::{acl_filter, address_warnings, cluster_files, commands};
use rhapsody_api::core::{CoreError, FenceEvent};
use rhapsody_cib::{Cib, acl, secrets};
use rhapsody_engine::{EngineError, Snapshot};
use rhapsody_readiness::problems::{self, Facts, Problem};
use rhapsody_readiness::tested::Checked;
use rhapsody_rest::state::Shown;
use rhapsody_scheduler::Cluster;
use rhapsody_status::{AgentStderr, Daemon, PcsOptions, Status, Surroundings, Warning};
use rhapsody_text::printable;
use std::sync::Arc;

/// The JSON of a status.
#[derive(serde::Serialize)]
struct Data<'a> {
    #[serde(flatten)]
    status: &'a Status,
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    problems: &'a [Problem],
}

/// The parts of a status that take a request to the engine.
pub struct Inputs {
    options: Options,
    starts_at_boot: bool,
    /// The engine supports every setting, so no warning about an unsupported one applies.
    supports_all_settings: bool,
    snapshot: Snapshot,
    fencing: Vec<FenceEvent>,
    /// The warnings that do not follow from the CIB.
    warnings: Vec<Warning>,
    /// The result of `cluster check`, which covers the whole cluster.
    checked: Option<Arc<Checked>>,
    links: Vec<LinkQuality>,
    surroundings: Surroundings,
}

impl Inputs {
    pub async fn collect(
        app: &Arc<App>,
        options: Options,
        starts_at_boot: bool,
        pcsd_states: Vec<(String, String)>,
    ) -> Result<Inputs, EngineError> {
        let mut warnings = app.engine().warnings().await?;
        warnings.extend(commands::engine::warning(app));
        warnings.extend(commands::runner::entry::warning(app));
        warnings.extend(commands::copy::warnings(app));
        warnings.extend(token_sync::warnings(app));
        let checked = commands::readiness::for_status(app).await;
        let supports_all_settings = app.engine().capabilities().all_settings;
        let (snapshot, fencing) = tokio::try_join!(app.engine().snapshot(), app.engine().fence_history())?;
        let quorum = if options.full { app.engine().quorum().await.ok() } else { None };
        let links = if options.full && !options.as_pcs { link_quality::all(app).await } else { Vec::new() };
        let surroundings = Surroundings {
            cluster_name: cluster_files::cluster_name(app),
            local_node: app.engine().local_node().await.ok(),
            daemons: daemons(starts_at_boot),
            pcsd: pcsd_states,
            quorum,
            agent_stderr: Vec::new(),
        };
        Ok(Inputs {
            options,
            starts_at_boot,
            supports_all_settings,
            snapshot,
            fencing,
            warnings,
            checked,
            links,
            surroundings,
        })
    }

    /// Renders the status as `user` may see it.
    pub fn render(mut self, app: &Arc<App>, user: &User) -> Result<Rendered, EngineError> {
        let second = rhapsody_host::unix_seconds() as i64;
        let whole = Cib::parse(&self.snapshot.cib)
            .map_err(|error| EngineError::Failed(format!("the live CIB cannot be read: {error}")))?;
        let element_count = acl_filter::count_elements(&whole);
        let fence_loops = commands::fence_loops::warnings(app, &whole);
        let is_for_all = !acl::enabled(&whole) && !secrets::of_nodes(&whole);
        let cib = if is_for_all { whole } else { visible_part(app, user, whole)? };

        let upgraded = cib.upgraded();
        let cluster = rhapsody_scheduler::unpack(&upgraded, second);
        let mut status = self.take_status(app, &upgraded, &cluster);
        let is_partial = acl_filter::count_elements(&cib) < element_count;
        if is_partial {
            status.seen_in_part();
        } else {
            status.warnings.extend(super::absent_nodes::warnings(app, &cib));
            status.warnings.extend(fence_loops);
            // The path of a secret names its resource.
            status.warnings.extend(crate::state_files::warnings(app, &cib));
            status
                .warnings
                .extend(self.checked.as_ref().and_then(|it| commands::readiness::status_warning(app, it)));
        }
        let (is_limited, absent) = (user.limit().is_some(), app.status.apart.get());
        let problems = if self.options.as_pcs {
            status.hide_names_in_warnings();
            Vec::new()
        } else {
            let mut facts = Facts::new(&upgraded, &cluster, &status);
            if !is_partial && !is_limited {
                (facts.checked, facts.apart) = (self.checked.as_deref(), absent.apart.as_ref());
                facts.remote = &absent.remote;
            }
            problems::list(facts)
        };
        let text = self.format_text(&cib, &status, &problems);
        let mut shown = Shown { text, status: Data { status: &status, problems: &problems } };
        // An error may name a resource.
        if self.options.full && !self.options.as_pcs && !is_partial {
            app.duties.add_to_status(&mut shown.text, &app.paths);
        }
        let json = serde_json::to_string(&shown)
            .map_err(|error| EngineError::Failed(format!("the status cannot be written: {error}")))?;
        let Inputs { options, starts_at_boot, snapshot, .. } = self;
        Ok(Rendered {
            key: CacheKey { options, version: snapshot.key, second, starts_at_boot, is_limited },
            is_for_all,
            text: shown.text,
            status: Arc::new(status),
            problems,
            json: json.into(),
        })
    }

    /// Computes the status, and moves the fencing history and the warnings into it. pcsd's warnings come first.
    fn take_status(&mut self, app: &Arc<App>, cib: &Cib, cluster: &Cluster) -> Status {
        let second = cluster.now;
        let mut status =
            Status { fencing: std::mem::take(&mut self.fencing), ..Status::of(cib, cluster, second) };
        if self.supports_all_settings {
            status.warnings.retain(|warning| warning.code != "SETTING_NOT_SUPPORTED");
        }
        let mut warnings = std::mem::take(&mut self.warnings);
        warnings.extend(commands::tickets::expired(&status.tickets, second));
        warnings.extend(crate::secrets::warnings(app, cib));
        warnings.extend(address_warnings::all(app, cib, &status));
        warnings.extend(rhapsody_procedures::records::warnings(cib));
        status.warnings.splice(..0, warnings);
        status
    }

    fn format_text(&mut self, cib: &Cib, status: &Status, problems: &[Problem]) -> String {
        let Options { full, hide_inactive, as_pcs } = self.options;
        if full && !as_pcs {
            self.surroundings.agent_stderr = AgentStderr::all(cib);
        }
        let options = PcsOptions { full, hide_inactive };
        let mut text = if as_pcs {
            status.pcs_text(&self.surroundings, options)
        } else {
            let mut lines = problems::lines(problems, full);
            lines.extend(
                status.warnings.iter().filter(|it| it.code == "SEEN_IN_PART").map(|it| it.text.clone()),
            );
            let lines: Vec<String> = lines.iter().map(|line| printable::line(line).into_owned()).collect();
            status.pcs_text_with(&self.surroundings, options, &lines)
        };
        // ACLs may hide nodes.
        self.links.retain(|silence| status.nodes.iter().any(|node| node.name == silence.node));
        link_quality::add_to_status(&mut text, &self.links);
        text
    }
}

fn visible_part(app: &App, user: &User, cib: Cib) -> Result<Cib, EngineError> {
    acl_filter::for_user(app, user, cib).ok_or_else(|| {
        let text = format!("Permission denied: the ACLs let user '{}' see nothing", user.name);
        EngineError::Core(CoreError::Denied { text })
    })
}

/// The daemons to list. The engine has responded, so they run. The embedded core appears as both corosync and
/// pacemaker.
fn daemons(enabled: bool) -> Vec<Daemon> {
    let daemon = |name: &str, enabled| Daemon { name: name.to_owned(), active: true, enabled };
    vec![daemon("corosync", enabled), daemon("pacemaker", enabled), daemon("pcsd", true)]
}
