//! The table of pcs's routes, each with its path, method, permission and handler. Only the paths listed here exist, and
//! every row must state the access that it requires.
//!
//! pcs has three APIs: the routes below `/remote`, which are called v0 here, `/api/v1` and `/api/v2`.

mod api_v1;
mod run_pcs;
mod v0;
mod v0_agents;
mod v0_booth;
mod v0_cluster;
mod v0_command;
mod v0_daemons;
mod v0_files;
mod v0_nodes;
mod v0_permissions;
mod v0_sbd;
mod v0_status;
mod v0_sync;
mod v2;

use crate::auth::permissions::Access::{self, Needs, Public, Token};
use crate::auth::permissions::Permission::{Full, Grant, Read, Write};
use crate::http::{Call, Reply};
use axum::http::Method;
use rhapsody_requests::daemons::ServiceAction::{Disable, Enable, Start, Stop};
use std::collections::HashMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::LazyLock;

pub type ReplyFuture = Pin<Box<dyn Future<Output = Reply> + Send>>;

/// The HTTP methods that a route accepts. `HEAD` counts as `GET`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Methods {
    Get,
    Post,
    /// pcs's client sends GET without data and POST with, whatever the route does.
    Any,
}

impl Methods {
    pub fn allow(self, method: &Method) -> bool {
        let is_get = *method == Method::GET || *method == Method::HEAD;
        match self {
            Methods::Get => is_get,
            Methods::Post => *method == Method::POST,
            Methods::Any => is_get || *method == Method::POST,
        }
    }
}

/// A row of [`ROUTES`].
pub struct Route {
    pub path: &'static str,
    pub methods: Methods,
    pub access: Access,
    /// The handler. [`Route::call`] adds the audit record.
    pub run: fn(Call) -> ReplyFuture,
}

impl Route {
    /// Runs the handler, and writes an audit record if the route needs more than `read`. The superuser gets none for a
    /// request that one of our nodes relays, or for the fetches that pcs's nodes repeat all the time.
    pub fn call(&'static self, call: Call) -> ReplyFuture {
        let is_routine =
            call.user.is_superuser() && (call.user.origin.is_relayed || self.path.contains("get_"));
        if is_routine || !matches!(self.access, Needs(Write | Grant | Full)) {
            return (self.run)(call);
        }
        let name = self.path.trim_start_matches("/remote/").replace('_', " ");
        let words = format!("{name} node={}", crate::local::cluster_files::own_name(&call.app));
        Box::pin(async move {
            let record = crate::run::audit::PendingRecord::begin(&call.app, &call.user, words).await;
            let reply = (self.run)(call).await;
            record.write(reply.status == 200).await;
            reply
        })
    }
}

/// Builds a [`Route`]. The handler returns a `Reply` or a `Result<Reply, Reply>`, and may take one fixed argument.
macro_rules! route {
    ($methods:ident $path:literal, $access:expr, $handler:path $(, $argument:expr)?) => {
        Route {
            path: $path,
            methods: Methods::$methods,
            access: $access,
            run: |call| Box::pin(async { $handler(call $(, $argument)?).await.into() }),
        }
    };
}

#[rustfmt::skip]
pub static ROUTES: &[Route] = &[
    route!(Post "/api/v2/task/run", Token, v2::run),
    route!(Post "/api/v2/task/create", Token, v2::create),
    route!(Get "/api/v2/task/result", Token, v2::result),
    route!(Post "/api/v2/task/kill", Token, v2::kill),
    // This row matches every path below it. As in v2, each command has its own permission.
    route!(Any "/api/v1/", Token, api_v1::run),

    route!(Post "/remote/auth", Public, v0::auth),
    // Its body is authenticated by the cluster's key.
    route!(Post "/remote/node_proof", Public, v0_nodes::node_proof),
    // Its body has a join token.
    route!(Post "/remote/join", Public, v0_nodes::join),
    route!(Any "/remote/check_auth", Token, v0::check_auth),
    route!(Any "/remote/renew_token", Token, v0::renew_token),
    route!(Any "/remote/capabilities", Token, v0::capabilities),
    route!(Any "/capabilities", Token, v0::capabilities),
    route!(Any "/remote/get_sw_versions", Token, v0::versions),
    route!(Any "/remote/check_host", Needs(Read), v0::check_host),

    route!(Any "/remote/remove_file", Needs(Full), v0_files::remove_file),
    route!(Any "/remote/put_file", Needs(Full), v0_files::put_file),
    route!(Any "/remote/get_corosync_conf", Needs(Read), v0_files::get_corosync_conf),
    route!(Any "/remote/set_corosync_conf", Needs(Full), v0_files::set_corosync_conf),
    route!(Any "/remote/set_certs", Needs(Full), v0_files::set_certs),
    route!(Any "/remote/config_restore", Needs(Full), v0_files::config_restore),

    route!(Any "/remote/known_hosts_change", Needs(Full), v0_sync::known_hosts_change),
    route!(Any "/remote/get_configs", Needs(Full), v0_sync::get_configs),
    route!(Get "/remote/get_digests", Needs(Full), v0_nodes::get_digests),
    route!(Any "/remote/set_configs", Needs(Full), v0_sync::set_configs),
    route!(Any "/remote/get_sync_capabilities", Token, v0_sync::get_sync_capabilities),
    route!(Any "/remote/get_cluster_known_hosts", Needs(Full), v0_sync::get_cluster_known_hosts),

    route!(Any "/remote/cluster_destroy", Needs(Full), v0_cluster::destroy),
    route!(Any "/remote/cluster_enable", Needs(Write), v0_cluster::enable),
    route!(Any "/remote/cluster_disable", Needs(Write), v0_cluster::disable),
    route!(Any "/remote/cluster_start", Needs(Write), v0_cluster::start),
    route!(Any "/remote/cluster_stop", Needs(Write), v0_cluster::stop),
    route!(Any "/remote/pacemaker_node_status", Needs(Read), v0_cluster::node_status),
    route!(Any "/remote/get_quorum_info", Needs(Read), v0_cluster::quorum_info),
    route!(Any "/remote/reload_corosync_conf", Needs(Write), v0_cluster::reload_corosync_conf),
    route!(Any "/remote/remove_nodes_from_cib", Needs(Write), v0_cluster::remove_nodes_from_cib),
    route!(Any "/remote/status", Needs(Read), v0_status::status),
    route!(Any "/remote/cluster_status", Needs(Read), v0_status::cluster::status),
    route!(Any "/remote/get_avail_resource_agents", Needs(Read), v0_agents::list),
    route!(Any "/remote/get_resource_agent_metadata", Needs(Read), api_v1::agent_metadata, "resource_agent"),
    route!(Any "/remote/get_fence_agent_metadata", Needs(Read), api_v1::agent_metadata, "fence_agent"),
    route!(Any "/remote/get_cluster_properties_definition", Needs(Read), v0_agents::properties),
    route!(Any "/remote/cluster_status_plaintext", Needs(Read), v0_cluster::status_plaintext),

    route!(Any "/remote/booth_get_config", Needs(Full), v0_booth::get_config),
    route!(Any "/remote/booth_set_config", Needs(Full), v0_booth::set_config),
    route!(Any "/remote/booth_save_files", Needs(Full), v0_booth::save_files),

    route!(Any "/remote/check_sbd", Needs(Read), v0_sbd::check),
    route!(Any "/remote/get_sbd_config", Needs(Read), v0_sbd::get_config),
    route!(Any "/remote/sbd_disable", Needs(Full), v0_sbd::disable),
    route!(Any "/remote/sbd_enable", Needs(Full), v0_sbd::enable),
    route!(Any "/remote/set_sbd_config", Needs(Full), v0_sbd::set_config),
    route!(Any "/remote/remove_stonith_watchdog_timeout", Needs(Write), v0_sbd::clear_timeout, ""),
    route!(Any "/remote/set_stonith_watchdog_timeout_to_zero", Needs(Write), v0_sbd::clear_timeout, "0"),

    route!(Any "/remote/qdevice_net_get_ca_certificate", Needs(Read), v0_daemons::ca_certificate),
    route!(Any "/remote/qdevice_net_sign_node_certificate", Needs(Full), v0_daemons::sign),
    route!(Any "/remote/qdevice_net_client_init_certificate_storage", Needs(Full), v0_daemons::client_setup),
    route!(Any "/remote/qdevice_net_client_import_certificate", Needs(Full), v0_daemons::client_import),
    route!(Any "/remote/qdevice_net_client_destroy", Needs(Full), v0_daemons::client_destroy),
    route!(Any "/remote/qdevice_client_enable", Needs(Write), v0_daemons::client, Enable),
    route!(Any "/remote/qdevice_client_disable", Needs(Write), v0_daemons::client, Disable),
    route!(Any "/remote/qdevice_client_start", Needs(Write), v0_daemons::client, Start),
    route!(Any "/remote/qdevice_client_stop", Needs(Write), v0_daemons::client, Stop),
    route!(Any "/remote/manage_services", Needs(Write), v0_daemons::manage_services),

    route!(Any "/remote/cluster_add_nodes", Needs(Full), api_v1::add_nodes),
    route!(Any "/remote/get_permissions", Needs(Grant), v0_permissions::get),
    route!(Any "/remote/set_permissions", Needs(Grant), v0_permissions::set),
    route!(Any "/remote/set_sync_options", Needs(Full), v0_permissions::set_sync_options),
    route!(Any "/run_pcs", Needs(Read), run_pcs::run),
];

/// Finds the route of a path.
pub fn find(path: &str) -> Option<&'static Route> {
    static BY_PATH: LazyLock<HashMap<&str, &Route>> =
        LazyLock::new(|| ROUTES.iter().map(|route| (route.path, route)).collect());
    BY_PATH.get(if path.starts_with(api_v1::PREFIX) { api_v1::PREFIX } else { path }).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_path_is_listed_twice() {
        let mut seen = std::collections::HashSet::new();
        for route in ROUTES {
            assert!(seen.insert(route.path), "{} is listed twice", route.path);
        }
    }

    #[test]
    fn only_authentication_is_public() {
        let public: Vec<&str> =
            ROUTES.iter().filter(|route| route.access == Public).map(|route| route.path).collect();
        assert_eq!(public, ["/remote/auth", "/remote/node_proof", "/remote/join"]);
    }

    #[test]
    fn a_path_must_match_exactly() {
        assert!(find("/remote/auth/").is_none() && find("/").is_none());
    }

    /// Routes that expose secrets or replace keys need more than `write`.
    #[test]
    fn secrets_need_full_permission() {
        for path in ["put_file", "set_configs", "get_configs", "known_hosts_change", "set_certs"] {
            assert_eq!(find(&format!("/remote/{path}")).unwrap().access, Needs(Full), "{path}");
        }
    }
}
