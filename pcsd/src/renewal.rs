//! Renews this host's tokens for other hosts before they expire. No password is needed, as long as the hosts can reach
//! each other from time to time.

use crate::app::App;
use crate::auth::User;
use crate::commands::{Ctx, Sink, hosts};
use crate::peers::{self, Ask};
use rhapsody_api::task::CommandOptions;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const FIRST: Duration = Duration::from_secs(60);
const INTERVAL: Duration = Duration::from_secs(3600);

pub async fn run(app: Arc<App>) {
    tokio::time::sleep(FIRST).await;
    loop {
        once(&app).await;
        tokio::time::sleep(INTERVAL).await;
    }
}

async fn once(app: &Arc<App>) {
    let Ok(file) = app.known_hosts.load() else { return };
    let names: Vec<String> = file.known_hosts.keys().cloned().collect();
    let ask = Ask::get("remote/renew_token", &User::superuser()).within(Duration::from_secs(30));
    let answers = peers::ask_all(app, &names, &ask).await;
    let renewed: BTreeMap<String, String> = answers
        .into_iter()
        .filter_map(|(name, answer)| Some((name, answer.ok()?.trim().to_owned())))
        // Another kind of server may respond with a web page.
        .filter(|(_, token)| token.len() == 64 && token.bytes().all(|byte| byte.is_ascii_hexdigit()))
        .collect();
    if renewed.is_empty() {
        return;
    }
    let changed = app.known_hosts.change(|hosts| {
        for (name, token) in &renewed {
            if let Some(host) = hosts.get_mut(name) {
                host.token.clone_from(token);
            }
        }
    });
    match changed {
        Ok(file) => {
            let names: Vec<&str> = renewed.keys().map(String::as_str).collect();
            tracing::info!("the tokens for {} were renewed", names.join(", "));
            let options = CommandOptions::default();
            let (user, reports) = (User::superuser(), Sink::default());
            let ctx = Ctx::new(app.clone(), user, options, reports);
            hosts::distribute(&ctx, file).await;
        }
        Err(error) => tracing::error!("cannot save the renewed tokens: {error:#}"),
    }
}
