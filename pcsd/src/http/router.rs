//! The router for all paths other than pcs's, which are in [`crate::http::pcs`].

use super::{console, v1};
use crate::app::App;
use axum::Router;
use std::sync::{Arc, OnceLock};

/// Returns the router. It is built on first use, because many nodes never get a request for it.
pub fn get(app: &Arc<App>) -> Router {
    static ROUTER: OnceLock<Router> = OnceLock::new();
    ROUTER.get_or_init(|| v1::router().merge(console::router()).with_state(app.clone())).clone()
}
