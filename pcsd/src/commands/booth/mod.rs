//! `booth config NODE`, `booth pull` and `booth sync`, which copy the files of a booth instance between hosts.

pub mod tickets;

use super::access::hosts::{unreachable_report, warn_unreachable};
use crate::local::booth::{self, Instance};
use crate::local::cluster_files;
use crate::peers::{self, PeerError, PeerRequest};
use crate::run::{Ctx, Done, Stop};
use rhapsody_reports::{Report, messages};
use rhapsody_requests::files::{BoothOf, BoothSync};
use serde_json::json;

/// Fetches an instance's files from another node.
async fn fetch_instance(ctx: &Ctx, source: &BoothOf) -> Done<Instance> {
    let request = PeerRequest::post("remote/booth_get_config", &ctx.user, &[("name", &source.instance_name)]);
    let request = request.with_timeout(ctx.request_timeout(peers::REQUEST_TIMEOUT));
    for (node, response) in peers::send_all(&ctx.app, std::slice::from_ref(&source.node), &request).await {
        let response = response.and_then(|text| {
            let unrecognized = |_| PeerError::Refused("unrecognized response".to_owned());
            serde_json::from_str::<Instance>(&text).map_err(unrecognized)
        });
        match response {
            Ok(instance) => return Ok(instance),
            Err(error) => ctx.report(unreachable_report(&node, &request.path, &error)),
        }
    }
    Err(Stop)
}

/// The text of another node's configuration.
pub async fn config(ctx: &Ctx, params: BoothOf) -> Done<Option<String>> {
    Ok(fetch_instance(ctx, &params).await?.config.data)
}

/// Copies another node's files to this node.
pub async fn pull(ctx: &Ctx, params: BoothOf) -> Done {
    let instance = fetch_instance(ctx, &params).await?;
    booth::write(&ctx.app.paths, &instance)
        .map_err(|error| ctx.stop(messages::booth_config_write_error(error)))?;
    ctx.info(messages::booth_config_accepted_by_node());
    Ok(())
}

/// Copies this node's files to all nodes of the cluster.
pub async fn sync(ctx: &Ctx, params: BoothSync) -> Done {
    let name = &params.instance_name;
    let instance = booth::read(&ctx.app.paths, name)
        .map_err(|error| ctx.stop(messages::booth_config_read_error(error)))?
        .ok_or_else(|| ctx.stop(messages::booth_config_read_error_none(name)))?;
    let nodes = cluster_files::node_names(&ctx.app);
    if nodes.is_empty() {
        return Err(ctx.stop(messages::unable_to_read_corosync_config_to_send("booth's files")));
    }
    let skip_offline = params.force_flags.skip_offline();
    let data = json!(instance).to_string();
    let request = PeerRequest::post("remote/booth_set_config", &ctx.user, &[("data_json", &data)]);
    let request = request.with_timeout(ctx.request_timeout(peers::REQUEST_TIMEOUT));
    let mut all_ok = true;
    for (node, response) in peers::send_all(&ctx.app, &nodes, &request).await {
        match response {
            Ok(_) => ctx.report(Report::info(messages::booth_config_accepted_by_node()).on_node(node)),
            Err(error) if skip_offline => warn_unreachable(ctx, &node, &request.path, &error),
            Err(error) => {
                all_ok = false;
                ctx.report(unreachable_report(&node, &request.path, &error).forceable("SKIP_OFFLINE_NODES"));
            }
        }
    }
    if all_ok { Ok(()) } else { Err(Stop) }
}
