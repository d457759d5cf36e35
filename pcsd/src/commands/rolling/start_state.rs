//! `PCMK_node_start_state` on the embedded engine.
//!
//! The core joins with a transient `standby`, so that no resource starts before the configuration can be changed.
//! This turns it into the permanent attribute that Pacemaker sets.

use super::now;
use crate::app::App;
use crate::commands::cib;
use crate::duties::{Next, Work, observer};
use crate::run::background_ctx;
use crate::run::{Ctx, Done};
use rhapsody_cib::Cib;
use rhapsody_engine::AttributeUpdate;
use rhapsody_procedures::records::{self, Reason, STANDBY_REASON};
use rhapsody_procedures::runner::Process as _;
use rhapsody_procedures::{START_STATE, TICK, update_cib};
use std::sync::Arc;

#[derive(Default)]
pub struct StoreStartState;

impl Work for StoreStartState {
    async fn step(&mut self, app: &Arc<App>) -> Next {
        if observer::version(app).await.is_none() {
            return Next::WHEN_WOKEN;
        }
        match store(app).await {
            Ok(()) => Next::WHEN_WOKEN.resting(TICK),
            Err(error) => {
                Next::after(TICK).with_error(format!("PCMK_node_start_state is not stored yet: {error}"))
            }
        }
    }
}

/// Makes this node's start state permanent, if one is pending. After a failure, the duty tries again.
pub async fn apply(app: &Arc<App>) {
    let _ = store(app).await;
}

async fn store(app: &Arc<App>) -> Result<(), String> {
    // A concurrent caller could set `standby` again after the administrator has changed it.
    static ONE_AT_A_TIME: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());
    if app.engine().capabilities().external_daemons {
        return Ok(());
    }
    let _guard = ONE_AT_A_TIME.lock().await;
    let node = crate::local::cluster_files::own_name(app);
    let values = app.engine().attribute(START_STATE.to_owned(), Some(node.clone())).await.unwrap_or_default();
    let Some(value) = values.into_iter().find_map(|attribute| attribute.value) else { return Ok(()) };
    let ctx = background_ctx(app);
    make_permanent(&ctx, &node, &value).await.map_err(|_| ctx.error_summary())
}

/// Stores `value` as the permanent `standby`, and then removes the two transient attributes. Does nothing until there is
/// quorum and the node is in the configuration.
async fn make_permanent(ctx: &Ctx, node: &str, value: &str) -> Done {
    let current = cib::whole(ctx).await?;
    if !current.have_quorum() || records::nodes(&current).all(|(name, _)| name != node) {
        return Ok(());
    }
    let edit = |cib: &mut Cib| {
        if value == "on" && !records::is_on(cib, node, "standby") {
            let reason = Reason::new("PCMK_node_start_state", now());
            records::write(cib, node, STANDBY_REASON, &reason);
        }
        records::set(cib, node, "standby", value);
        Ok(())
    };
    update_cib(ctx, edit).await?;
    for name in ["standby", START_STATE] {
        let update = AttributeUpdate { node: None, name: name.to_owned(), value: None, dampen_ms: None };
        ctx.app.engine().set_attribute(update).await.map_err(|error| ctx.refused(&error))?;
    }
    Ok(())
}
