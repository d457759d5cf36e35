//! Renders the cluster's status as text and data. The result is cached while the CIB is unchanged and the text shows
//! the current second, so that any number of clients cost one rendering.

use crate::app::App;
use crate::auth::User;
use crate::{acl_filter, cluster_files, link_silence};
use rhapsody_api::core::{CoreError, Quorum};
use rhapsody_cib::{Cib, secrets};
use rhapsody_engine::{EngineError, VersionKey};
use rhapsody_rest::state::Shown;
use rhapsody_status::{Daemon, PcsOptions, Sections, Show, Status, Surroundings};
use std::sync::{Arc, Mutex};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Options {
    pub full: bool,
    pub hide_inactive: bool,
}

/// One status, ready to be sent.
pub struct Rendered {
    version_key: Option<VersionKey>,
    /// The time that the text shows, in seconds since 1970.
    second: i64,
    options: Options,
    /// Whether the cluster starts at boot.
    enabled: bool,
    /// True if every user may see it, because ACLs are off and it has no secrets.
    for_all: bool,
    pub status: Arc<Status>,
    pub text: String,
    /// The text and data, serialized as the command's result.
    pub json: Arc<str>,
}

#[derive(Default)]
pub struct Cache {
    /// The last status for each combination of options.
    cached: Mutex<Vec<Arc<Rendered>>>,
    /// Lets one request render while the others wait for its result.
    rendering: tokio::sync::Mutex<()>,
}

impl Cache {
    fn find(
        &self,
        options: Options,
        version: VersionKey,
        second: i64,
        enabled: bool,
    ) -> Option<Arc<Rendered>> {
        let cached = self.cached.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        let fits = |rendered: &&Arc<Rendered>| {
            rendered.options == options
                && rendered.version_key == Some(version)
                && rendered.second == second
                && rendered.enabled == enabled
        };
        cached.iter().find(fits).cloned()
    }

    fn store(&self, rendered: Arc<Rendered>) {
        let mut cached = self.cached.lock().unwrap_or_else(|poisoned| poisoned.into_inner());
        cached.retain(|old| old.options != rendered.options);
        cached.push(rendered);
    }
}

/// Returns the current status. `pcsd` has the state of each node's pcsd, which the caller queries for a full status.
pub async fn get(
    app: &Arc<App>,
    user: &User,
    options: Options,
    pcsd: Vec<(String, String)>,
) -> Result<Arc<Rendered>, EngineError> {
    let enabled = app.engine().is_enabled();
    let find = |version: Option<VersionKey>| {
        // The states of other daemons are not part of any version, so they bypass the cache.
        let version = version.filter(|_| pcsd.is_empty())?;
        let cached = app.status.find(options, version, rhapsody_host::unix_seconds() as i64, enabled);
        cached.filter(|cached| cached.for_all || user.is_superuser())
    };
    if let Some(rendered) = find(app.engine().version().await?) {
        return Ok(rendered);
    }
    let _rendering = app.status.rendering.lock().await;
    if let Some(rendered) = find(app.engine().version().await?) {
        return Ok(rendered);
    }
    let mut warnings = app.engine().warnings().await?;
    warnings.extend(crate::commands::engine::warning(app));
    warnings.extend(crate::auth::token_sync::warnings(app));
    let mut not_ready = crate::commands::readiness::status_warning(app).await;
    let all_settings = app.engine().capabilities().all_settings;
    let (snapshot, fencing) = tokio::try_join!(app.engine().snapshot(), app.engine().fence_history())?;
    let quorum = if options.full { app.engine().quorum().await.ok() } else { None };
    let mut silences = if options.full { link_silence::all(app).await } else { Vec::new() };
    let mut surroundings = Surroundings {
        cluster_name: cluster_files::cluster_name(app),
        local_node: app.engine().local_node().await.ok(),
        daemons: daemons(enabled),
        pcsd: pcsd.clone(),
        quorum,
        agent_stderr: Vec::new(),
    };
    let is_superuser = user.is_superuser();
    let (worker_app, user) = (app.clone(), user.clone());
    let rendering = tokio::task::spawn_blocking(move || {
        let second = rhapsody_host::unix_seconds() as i64;
        let cib = Cib::parse(&snapshot.cib)
            .map_err(|error| EngineError::Failed(format!("the live CIB cannot be read: {error}")))?;
        let elements = acl_filter::elements(&cib);
        let for_all = !rhapsody_cib::acl::enabled(&cib) && !secrets::of_nodes(&cib);
        let cib = match for_all {
            true => cib,
            false => acl_filter::for_user(&worker_app, &user, cib).ok_or_else(|| {
                let text = format!("Permission denied: the ACLs let user '{}' see nothing", user.name);
                EngineError::Core(CoreError::Denied { text })
            })?,
        };
        let mut status = Status { fencing, ..Status::new(&cib, second) };
        status.warnings.retain(|warning| !(all_settings && warning.code == "SETTING_NOT_SUPPORTED"));
        warnings.extend(crate::commands::tickets::expired(&status.tickets, second));
        warnings.extend(crate::secrets::warnings(&worker_app, &cib));
        warnings.extend(crate::address_warnings::all(&worker_app, &cib, &status));
        warnings.extend(crate::commands::rolling::records::warnings(&cib));
        status.warnings.splice(..0, warnings);
        if acl_filter::elements(&cib) < elements {
            status.seen_in_part();
            not_ready = None;
        }
        status.warnings.extend(not_ready);
        if options.full {
            surroundings.agent_stderr = rhapsody_status::AgentStderr::all(&cib);
        }
        let mut text = status
            .pcs_text(&surroundings, PcsOptions { full: options.full, hide_inactive: options.hide_inactive });
        // ACLs may hide nodes.
        silences.retain(|silence| status.nodes.iter().any(|node| node.name == silence.node));
        link_silence::add_to_status(&mut text, &silences);
        let shown = Shown { text, status };
        let json = serde_json::to_string(&shown)
            .map_err(|error| EngineError::Failed(format!("the status cannot be written: {error}")))?;
        let (text, status) = (shown.text, Arc::new(shown.status));
        Ok(Arc::new(Rendered {
            version_key: snapshot.key,
            second,
            options,
            enabled,
            for_all,
            status,
            text,
            json: json.into(),
        }))
    });
    let rendered = rendering
        .await
        .unwrap_or_else(|_| Err(EngineError::Failed("cannot compute the status from this CIB".to_owned())))?;
    if pcsd.is_empty() && rendered.version_key.is_some() && (rendered.for_all || is_superuser) {
        app.status.store(rendered.clone());
    }
    Ok(rendered)
}

/// The daemons to list. The engine has responded, so they run. The embedded core appears as both corosync and
/// pacemaker.
fn daemons(enabled: bool) -> Vec<Daemon> {
    let daemon = |name: &str, enabled| Daemon { name: name.to_owned(), active: true, enabled };
    vec![daemon("corosync", enabled), daemon("pacemaker", enabled), daemon("pcsd", true)]
}

pub async fn text(
    app: &Arc<App>,
    user: &User,
    full: bool,
    hide_inactive: bool,
) -> Result<String, EngineError> {
    Ok(get(app, user, Options { full, hide_inactive }, Vec::new()).await?.text.clone())
}

pub async fn xml(app: &Arc<App>, user: &User) -> Result<String, EngineError> {
    let rendered = get(app, user, Options::default(), Vec::new()).await?;
    let show = Show { inactive: true, ..Show::only(Sections::ALL) };
    Ok(rendered.status.xml("crm_mon -r --output-as=xml", &show))
}

pub fn quorum_text(quorum: &Quorum) -> String {
    rhapsody_status::quorumtool_device_text(quorum, rhapsody_host::unix_seconds() as i64)
}
