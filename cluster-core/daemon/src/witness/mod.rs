//! The sockets, TLS and files around the state machines of `rhapsody-witness`: a node's [`link`] to its witness, and
//! the [`server`] that `rhapsody-core witness` runs.

mod certificates;
mod heuristics;
pub mod link;
mod openssl;
pub mod server;
mod status;
mod storage;
mod stream;
mod tls;

use rhapsody_conf::witness::{Algorithm, Tls};
use rhapsody_witness::{Heuristics, Settings, TieBreaker};

const STACK_BYTES: usize = 512 << 10;

/// Converts the `quorum.device` section of corosync.conf into the settings of the witness's client.
pub fn settings(witness: rhapsody_conf::Witness, token_ms: u64) -> Settings {
    Settings {
        lease_ms: witness.lease_ms(),
        vote_wait_ms: witness.vote_wait_ms(token_ms),
        host: witness.host,
        port: witness.port,
        ip_version: witness.ip_version,
        tls: match witness.tls {
            Tls::Off => rhapsody_witness::Tls::Off,
            Tls::On => rhapsody_witness::Tls::On,
            Tls::Required => rhapsody_witness::Tls::Required,
        },
        votes: witness.votes,
        algorithm: match witness.algorithm {
            Algorithm::FiftyFiftySplit => rhapsody_witness::Algorithm::FiftyFiftySplit,
            Algorithm::LastManStanding => rhapsody_witness::Algorithm::LastManStanding,
        },
        tie_breaker: match witness.tie_breaker {
            rhapsody_conf::TieBreaker::Lowest => TieBreaker::Lowest,
            rhapsody_conf::TieBreaker::Highest => TieBreaker::Highest,
            // The protocol has room for only one node.
            rhapsody_conf::TieBreaker::Nodes(ids) => {
                ids.first().copied().map(TieBreaker::Node).unwrap_or_default()
            }
        },
        keep_active: witness.keep_active,
        heartbeat_ms: witness.heartbeat_ms,
        connect_timeout_ms: witness.connect_timeout_ms,
        heuristics: witness.heuristics.map(|heuristics| Heuristics {
            commands: heuristics.commands,
            sync_timeout_ms: heuristics.sync_timeout_ms,
            timeout_ms: heuristics.timeout_ms,
            interval_ms: heuristics.interval_ms,
        }),
    }
}

fn thread(name: &str) -> std::thread::Builder {
    crate::threads::builder(name, STACK_BYTES)
}
