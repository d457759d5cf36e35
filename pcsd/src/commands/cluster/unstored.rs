//! Keeps commands from relying on the stored configuration while the embedded core's disks lag behind.

use crate::run::Ctx;
use rhapsody_cib::Cib;
use rhapsody_engine::node_state;
use rhapsody_reports::{Report, messages};

/// A core sets one of these while its disk lacks agents' records, or would not take one.
const ATTRIBUTES: [&str; 2] = ["#unstored-records", "#disk-refuses"];

/// The live CIB, if the disk of a member lags behind it.
async fn lagging_cib(ctx: &Ctx) -> Option<Cib> {
    if ctx.app.engine().capabilities().external_daemons {
        return None;
    }
    let cib = Cib::parse(&ctx.app.engine().snapshot().await.ok()?.cib).ok()?;
    let lags = node_state::all(&cib)
        .filter(|(_, state)| node_state::is_online(&cib, *state))
        .any(|(_, state)| node_state::attributes(&cib, state).any(|(name, _)| ATTRIBUTES.contains(&name)));
    lags.then_some(cib)
}

/// The configuration in force, if the stored one may be older.
pub async fn configuration(ctx: &Ctx) -> Option<String> {
    let mut cib = lagging_cib(ctx).await?;
    let status = cib.status_mut();
    cib.clear(status);
    Some(cib.to_xml())
}

/// Warns if no member would be left to hold the agents' records, including those that the stop makes them write.
pub async fn warn_before_stop(ctx: &Ctx, leaving: &[String]) {
    let Some(cib) = lagging_cib(ctx).await else { return };
    let mut members = node_state::all(&cib).filter(|(_, state)| node_state::is_online(&cib, *state));
    if members.all(|(member, _)| leaving.iter().any(|name| name == member)) {
        ctx.report(Report::warning(messages::stop_loses_records()));
    }
}
