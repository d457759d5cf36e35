//! Checks that a longer node list takes no fence device from its node.

use crate::commands::conf;
use crate::run::{Ctx, Done, stop_unless};
use rhapsody_cib::Cib;
use rhapsody_conf::Conf;
use rhapsody_reports::{Report, messages};

/// What a harm does to the command.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum OnHarm {
    Warn,
    RefuseUnlessForced,
    /// The command has no override.
    Refuse,
}

impl OnHarm {
    pub fn unless(is_forced: bool) -> OnHarm {
        if is_forced { OnHarm::Warn } else { OnHarm::RefuseUnlessForced }
    }
}

/// Judges the nodes of `after` that the CIB lacks. A stopped node uses its stored CIB.
pub async fn check(ctx: &Ctx, after: &Conf, on_harm: OnHarm) -> Done {
    let engine = ctx.app.engine();
    let xml = match engine.snapshot().await {
        Ok(snapshot) => Ok(Some(snapshot.cib.to_string())),
        Err(_) => engine.stored_cib(),
    };
    let harms = match xml.and_then(|xml| Ok(xml.as_deref().map(Cib::parse).transpose()?)) {
        Ok(Some(cib)) => rhapsody_ops::guards::harms_of_nodes(
            &cib,
            &conf::names(after),
            rhapsody_host::unix_seconds() as i64,
        ),
        Ok(None) => Vec::new(),
        Err(error) => {
            let reason =
                format!("the fence devices were not checked, because the CIB cannot be read: {error:#}");
            ctx.warning(messages::cluster_request_failed(reason));
            Vec::new()
        }
    };
    let is_allowed = harms.is_empty() || on_harm == OnHarm::Warn;
    for harm in harms {
        ctx.report(if on_harm == OnHarm::Refuse {
            Report::error(harm)
        } else {
            Report::unless_forced(is_allowed, harm)
        });
    }
    stop_unless(is_allowed)
}
