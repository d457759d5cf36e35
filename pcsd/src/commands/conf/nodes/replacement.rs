//! Gives a reinstalled host the files of the node whose name it takes. corosync.conf and the CIB stay as they are.

use crate::commands::cluster::setup::check_hosts;
use crate::commands::quorum::device;
use crate::commands::stonith::sbd;
use crate::commands::{conf, runner};
use crate::run::{Ctx, Done};
use rhapsody_conf::Conf;
use rhapsody_procedures::files::{Ledger, Plan};
use rhapsody_reports::messages;
use rhapsody_requests::cluster::AddNodes;

pub(super) async fn check_and_run(ctx: &Ctx, ledger: Ledger, params: &AddNodes, names: &[String]) -> Done {
    let conf = conf::read(ctx)?;
    let admitted = ledger.admit(ctx).await?;
    let others: Vec<String> = conf::names(&conf).into_iter().filter(|name| !names.contains(name)).collect();
    let mut nodes = runner::nodes::query(ctx, &others, params.force_flags.skip_offline()).await?;
    require_addresses(ctx, &conf, names).await?;
    check_hosts(ctx, names, &conf, ctx.app.engine().capabilities().engine, false).await?;
    device::check_installed(ctx, &conf, names).await?;
    let sbd_files = sbd::setup::plan_new_nodes(ctx, &params.nodes, !params.no_watchdog_validation).await?;
    nodes.reached.extend_from_slice(names);
    admitted.run(ctx, Plan::replacement(&conf, names, sbd_files), nodes).await
}

async fn require_addresses(ctx: &Ctx, conf: &Conf, names: &[String]) -> Done {
    for node in conf.settings().nodes.into_iter().filter(|node| names.contains(&node.name)) {
        let addresses: Vec<&str> = node.addresses.iter().map(|(_, address)| address.as_str()).collect();
        let missing = runner::nodes::missing_addresses(ctx, &node.name, &addresses).await;
        if !missing.is_empty() {
            return Err(ctx.stop(messages::node_lacks_its_addresses(&node.name, &missing)));
        }
    }
    Ok(())
}
