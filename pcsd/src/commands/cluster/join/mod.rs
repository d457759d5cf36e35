//! Forms a cluster without a password: `cluster init`, `cluster join-token` and `cluster join`.
//!
//! The newcomer gives the member a token for its own pcsd, as `host auth` would obtain one. The member then adds it like
//! any other host. So a join token opens one route, and its holder chooses nothing but where its own host is.

mod addresses;
mod init;
pub mod member;
mod newcomer;
mod store;
pub mod tokens;

pub use init::run as init;
pub use newcomer::{is_joining, run as join, warn_of_interruption};

use crate::local::host_info;
use crate::peers::known_hosts::{Destination, Host};
use crate::run::{Ctx, Done};
use rhapsody_reports::report::Level;
use rhapsody_reports::{Report, messages};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

const PATH: &str = "remote/join";

/// The body of a request to [`PATH`].
#[derive(Serialize, Deserialize)]
struct Application {
    token: String,
    /// How the members reach the newcomer's pcsd.
    host: Host,
    /// The newcomer's address on each link.
    links: Vec<IpAddr>,
}

/// The response. The join has failed if it has an error.
#[derive(Default, Serialize, Deserialize)]
pub struct Verdict {
    reports: Vec<Report>,
    /// The name of the cluster, if the host may have got its files, and the members have taken it out again.
    #[serde(default)]
    backed_out_of: Option<String>,
    /// The addition has stopped half way, and the members still need their access to the host.
    #[serde(default)]
    is_unfinished: bool,
}

fn has_cluster(ctx: &Ctx) -> bool {
    let paths = &ctx.app.paths;
    host_info::configuration_exists(&ctx.app)
        || ctx.app.engine().is_running()
        || rhapsody_host::cib_copy::is_foreign(paths)
}

/// Refuses a host that has anything of a cluster, because both commands begin by erasing it.
fn require_no_cluster(ctx: &Ctx) -> Done {
    if !has_cluster(ctx) {
        return Ok(());
    }
    let name = crate::local::cluster_files::cluster_name(&ctx.app);
    Err(ctx.stop(messages::join_refused(format!(
        "this host already has the files of {}, so nothing was changed; 'rhapsody cluster start' starts that \
         cluster here, and 'rhapsody cluster destroy' deletes its files on this host",
        name.map_or("a cluster".to_owned(), |name| format!("the cluster '{name}'"))
    ))))
}

/// Issues a token for this host's pcsd, and returns the entry with which the nodes reach it.
fn own_entry(ctx: &Ctx, dest_list: Vec<Destination>) -> Done<Host> {
    let token = ctx.app.tokens.create_for_host();
    let token = token.map_err(|error| ctx.stop(messages::unable_to_save_tokens(format!("{error:#}"))))?;
    Ok(Host { dest_list, token, cert_sha256: Some(ctx.app.tls.fingerprint()) })
}

/// The warnings and errors of the commands that do the work, without their progress, and without their advice to use
/// options that a join does not have.
fn problems(mut reports: Vec<Report>) -> Vec<Report> {
    reports.retain(|report| matches!(report.severity.level, Level::Error | Level::Warning));
    reports.iter_mut().for_each(|report| report.severity.force_code = None);
    reports
}
