//! The cluster property `stonith-watchdog-timeout`, which turns watchdog fencing on.

use super::safety::local_variables;
use crate::commands::cluster::stored_cib;
use crate::commands::{cib, live};
use crate::local::daemons::{Daemon, sbd};
use crate::run::{Ctx, Done};
use rhapsody_cib::{Cib, duration};
use rhapsody_ops::property;
use rhapsody_ops::table::CLUSTER_PROPERTY_SET_PROPERTIES as SET_PROPERTIES;
use rhapsody_reports::messages;
use rhapsody_watchdog::timing;

const NAME: &str = "stonith-watchdog-timeout";
/// The property has the second name since Pacemaker 3.0.
const NAMES: [&str; 2] = [NAME, "fencing-watchdog-timeout"];

/// Refuses a new value that would not fence. With such a value, Pacemaker exits on every node.
pub async fn check_change(ctx: &Ctx, old: &Cib, new: &Cib) -> Done {
    for name in NAMES {
        if let Some(value) = new.property(name).filter(|value| old.property(name) != Some(value)) {
            check_value(ctx, name, value).await?;
        }
    }
    Ok(())
}

/// Requires that sbd runs, and that the value exceeds `SBD_WATCHDOG_TIMEOUT`.
async fn check_value(ctx: &Ctx, name: &str, value: &str) -> Done {
    // A negative value selects twice the watchdog's timeout, which is always long enough. A value that is not a duration
    // is treated like 0, which turns watchdog fencing off and needs no check.
    let wait_ms = if value.starts_with('-') { u64::MAX } else { duration::parse_ms(value).unwrap_or(0) };
    // The embedded core checks the property itself, against the timeout that each node has announced.
    if wait_ms == 0 || sbd::is_built_in(&ctx.app) {
        return Ok(());
    }
    if !Daemon::Sbd.state(&ctx.app).await.running {
        return Err(ctx.stop(messages::stonith_watchdog_timeout_cannot_be_set(name)));
    }
    let watchdog_s = local_variables(ctx)?
        .get("SBD_WATCHDOG_TIMEOUT")
        .and_then(|text| duration::parse_seconds(text))
        .unwrap_or(timing::TIMEOUT_DEFAULT_S.into());
    if wait_ms <= watchdog_s.saturating_mul(1000) {
        return Err(ctx.stop(messages::stonith_watchdog_timeout_too_small(name, value, watchdog_s)));
    }
    Ok(())
}

/// Turns watchdog fencing off, whether or not the cluster runs here. `value` is `0`, or empty to remove the property.
pub async fn clear(ctx: &Ctx, value: &str) -> Done {
    if !ctx.app.engine().is_running() {
        // Pacemaker would not start with the property and without sbd.
        return stored_cib::remove_properties(ctx, &NAMES);
    }
    let cib = cib::current(ctx).await?;
    let mut names = NAMES.to_vec();
    names.retain(|name| cib.property(name).is_some());
    if names.is_empty() {
        if value.is_empty() {
            return Ok(());
        }
        names.push(NAME);
    }
    let cluster_properties = names.into_iter().map(|name| (name.to_owned(), value.to_owned())).collect();
    let request = property::set::Request { cluster_properties, ..Default::default() };
    live::run(ctx, SET_PROPERTIES.name, SET_PROPERTIES.params(&request)).await.map(drop)
}
