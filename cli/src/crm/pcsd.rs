//! Runs pcsd's commands for `crm`, with their reports in crmsh's format.

use crate::client::known_hosts::{Destination, Host};
use crate::client::{Live, PORT};
use rhapsody_host::Paths;
use rhapsody_ops::Call;
use rhapsody_reports::report::Level;
use rhapsody_reports::task::{TaskFinish, TaskResult};
use rhapsody_requests as requests;
use rhapsody_requests::hosts::{AcceptToken, Change};
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::time::Duration;

pub const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
const TOKEN_BYTES: usize = 32;

/// Runs a command in pcsd, prints its reports and returns its result.
pub fn run<R: Serialize, T: DeserializeOwned>(
    live: &Live,
    call: Call<R, T>,
    request: &R,
    timeout: Duration,
) -> Result<T, String> {
    let task = live.run_for(call, request, timeout).map_err(|error| error.to_string())?;
    call.answer(print_reports(call.name, task)?)
}

/// Prints the reports of a task up to its first error, and returns that error or else the result.
fn print_reports(command: &str, task: TaskResult) -> Result<Value, String> {
    for report in &task.reports {
        let text = &report.message.message;
        match report.severity.level {
            Level::Info => rhapsody_crm::say::info(text),
            Level::Warning => rhapsody_crm::say::warning(text),
            Level::Error => return Err(text.clone()),
            _ => {}
        }
    }
    match task.task_finish_type {
        TaskFinish::Success => Ok(task.result),
        _ => Err(format!("'{command}' did not finish; the log of rhapsody-pcsd has more")),
    }
}

/// Authorises `peer`, or by default this host, to manage this machine. The local pcsd accepts a new token, and the peer
/// stores that token with our name, addresses and certificate.
pub fn introduce(name: &str, addresses: &[String], peer: Option<&str>) -> Result<(), String> {
    let certificate = local_certificate()?;
    let token = new_token()?;
    let local = Live::local().map_err(|error| error.to_string())?;
    run(&local, requests::PCSD_ACCEPT_TOKEN, &AcceptToken { token: token.clone() }, REQUEST_TIMEOUT)?;

    let peer = peer.map_or_else(Live::local, Live::host).map_err(|error| error.to_string())?;
    let host = Host {
        dest_list: addresses.iter().map(|addr| Destination { addr: addr.clone(), port: PORT }).collect(),
        token,
        cert_sha256: Some(rhapsody_tls::fingerprint(&certificate)),
    };
    let change = Change { hosts_to_add: [(name.to_owned(), host)].into(), ..Change::default() };
    run(&peer, requests::AUTH_KNOWN_HOSTS_CHANGE, &change, REQUEST_TIMEOUT)
}

fn local_certificate() -> Result<CertificateDer<'static>, String> {
    let path = Paths::from_env().pcsd_certificate();
    CertificateDer::from_pem_file(&path)
        .map_err(|error| format!("cannot read {}: {error}; does rhapsody-pcsd run here?", path.display()))
}

fn new_token() -> Result<String, String> {
    let mut random = [0u8; TOKEN_BYTES];
    getrandom::fill(&mut random).map_err(|error| format!("cannot generate a token: {error}"))?;
    Ok(hex::encode(random))
}
