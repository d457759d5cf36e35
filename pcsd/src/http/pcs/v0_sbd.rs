//! v0: the routes with which other hosts check and configure sbd.

use super::v0_command::{context, reply, required, required_json};
use crate::commands::services;
use crate::commands::stonith::sbd;
use crate::http::{Call, Reply};
use rhapsody_requests::Nothing;
use rhapsody_requests::daemons::{CheckSbd, SbdConfig};
use serde_json::json;

/// Checks the service, and the optional parameters `watchdog` (a path) and `device_list` (paths in JSON).
pub async fn check(call: Call) -> Result<Reply, Reply> {
    let (ctx, form) = (context(&call), call.form());
    let device_list = form.get("device_list").map(|_| required_json(&call, "device_list")).transpose()?;
    let request = CheckSbd { watchdog: form.get("watchdog").map(str::to_owned), device_list };
    Ok(reply(&ctx, sbd::check(&ctx, request).await.map(|check| json!(check))))
}

pub async fn get_config(call: Call) -> Reply {
    let ctx = context(&call);
    reply(&ctx, sbd::config_text(&ctx, Nothing {}).await)
}

pub async fn set_config(call: Call) -> Result<Reply, Reply> {
    let (ctx, config) = (context(&call), required(&call, "config")?);
    let result = sbd::set_config_text(&ctx, SbdConfig { config }).await;
    Ok(reply(&ctx, result.map(|()| "SBD configuration saved.")))
}

pub async fn enable(call: Call) -> Reply {
    let ctx = context(&call);
    reply(&ctx, services::sbd_enable(&ctx, Nothing {}).await.map(|()| "SBD enabled"))
}

pub async fn disable(call: Call) -> Reply {
    let ctx = context(&call);
    reply(&ctx, services::sbd_disable(&ctx, Nothing {}).await.map(|()| "SBD disabled"))
}

/// Sets `stonith-watchdog-timeout` to `value`, or removes it if that is empty.
pub async fn clear_timeout(call: Call, value: &str) -> Reply {
    let ctx = context(&call);
    reply(&ctx, sbd::timeout_property::clear(&ctx, value).await.map(|()| "OK"))
}
