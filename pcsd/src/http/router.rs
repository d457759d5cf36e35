//! The router for all paths other than pcs's, which are in [`crate::http::pcs`].

use super::{console, v1};
use crate::app::App;
use axum::Router;
use axum::http::StatusCode;
use axum::routing::any;
use std::sync::{Arc, OnceLock};

/// Returns the router. It is built on first use, because many nodes never get a request for it.
pub fn get(app: &Arc<App>) -> Router {
    static ROUTER: OnceLock<Router> = OnceLock::new();
    let console = || {
        let refusal = async || (StatusCode::NOT_FOUND, "The console is turned off by PCSD_DISABLE_GUI.\n");
        if app.settings.site.disables_console {
            Router::new().route("/", any(refusal))
        } else {
            console::router()
        }
    };
    ROUTER.get_or_init(|| v1::router().merge(console()).with_state(app.clone())).clone()
}
