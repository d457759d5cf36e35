//! Keeps a node from falling back to plain text with a witness that has spoken TLS to it. The offer of TLS is itself sent
//! in plain text, so whoever is on the path could withhold it, and then grant votes.

use crate::log;
use anyhow::{Result, anyhow, ensure};
use rhapsody_host::{Paths, files};
use rhapsody_witness::message::{self, Decoder};
use rhapsody_witness::{Settings, Tls};

pub struct Guard {
    paths: Paths,
    /// The host and port of the current connection.
    witness: String,
    /// The witness that has last spoken TLS to this process, which may have been unable to record that.
    proven: Option<String>,
    /// The file names the witness of the current connection, or is being written.
    is_recorded: bool,
    stage: Stage,
}

enum Stage {
    /// Plain text is acceptable.
    Free,
    /// The first message must offer TLS.
    AwaitsOffer(Decoder),
    AwaitsHandshake,
    Encrypted,
}

impl Guard {
    pub fn new(paths: Paths) -> Guard {
        Guard { paths, witness: String::new(), proven: None, is_recorded: false, stage: Stage::Free }
    }

    pub fn connect(&mut self, settings: &Settings) {
        self.witness = format!("{} {}\n", settings.host, settings.port);
        // A record that cannot be read may be about this witness.
        let is_recorded = files::read_optional(&self.paths.qdevice_tls_witness())
            .map_or(true, |record| record.is_some_and(|record| record == self.witness.as_bytes()));
        self.is_recorded = is_recorded;
        let is_required = settings.tls != Tls::Off
            && self.paths.qdevice_identity().exists()
            && (is_recorded || self.proven.as_ref() == Some(&self.witness));
        self.stage = if is_required { Stage::AwaitsOffer(Decoder::default()) } else { Stage::Free };
    }

    pub fn start_tls(&mut self) {
        self.stage = Stage::Encrypted;
    }

    /// Fails if the node must not see these bytes of the witness.
    pub fn receive(&mut self, bytes: &[u8]) -> Result<()> {
        match &mut self.stage {
            Stage::Free => {}
            Stage::AwaitsOffer(decoder) => {
                decoder.push(bytes);
                if let Some(reply) =
                    decoder.next_message(message::BYTES_MAX).map_err(|reason| anyhow!(reason))?
                {
                    ensure!(
                        reply.error.is_some_and(|code| code != message::error::NONE)
                            || reply.tls.is_some_and(|tls| tls != Tls::Off),
                        "it no longer offers TLS; if that is intended, run 'rhapsody quorum device update model tls=off'"
                    );
                    self.stage = Stage::AwaitsHandshake;
                }
            }
            Stage::AwaitsHandshake => return Err(anyhow!("it sends data before the handshake")),
            // Data arrives only after its certificate has been verified.
            Stage::Encrypted if !self.is_recorded => self.record(),
            Stage::Encrypted => {}
        }
        Ok(())
    }

    /// A slow disk must not delay the vote, so the file is written by a thread of its own.
    fn record(&mut self) {
        (self.proven, self.is_recorded) = (Some(self.witness.clone()), true);
        let (path, witness) = (self.paths.qdevice_tls_witness(), self.witness.clone());
        let warn =
            |error: std::io::Error| log::error(format!("cannot record that the witness speaks TLS: {error}"));
        let write = move || files::write_whole(&path, witness.as_bytes(), 0o644).unwrap_or_else(warn);
        super::thread("witness-tls").spawn(write).map_or_else(warn, drop);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_witness::message::{Kind, Message};

    fn accepts(guard: &mut Guard, host: &str, tls: Tls, offer: Tls) -> bool {
        guard.connect(&Settings { host: host.to_owned(), tls, ..Settings::default() });
        guard.receive(&Message { tls: Some(offer), ..Message::new(Kind::HelloReply) }.encode()).is_ok()
    }

    #[test]
    fn a_witness_that_has_spoken_tls_must_offer_it_also_after_a_restart() {
        let root = tempfile::tempdir().unwrap();
        let paths = Paths::below(root.path());
        files::write_whole(&paths.qdevice_identity(), b"certificate", 0o600).unwrap();
        let mut first = Guard::new(paths.clone());
        assert!(accepts(&mut first, "q1", Tls::On, Tls::Off));
        first.start_tls();
        first.receive(b"data").unwrap();
        assert!(!accepts(&mut first, "q1", Tls::On, Tls::Off));
        rhapsody_test_support::Wait::new(std::time::Duration::from_secs(60), 10)
            .until_true("the record", || paths.qdevice_tls_witness().exists());

        let mut guard = Guard::new(paths.clone());
        assert!(!accepts(&mut guard, "q1", Tls::On, Tls::Off));
        assert!(accepts(&mut guard, "q1", Tls::On, Tls::On) && guard.receive(b"plain").is_err());
        assert!(
            accepts(&mut guard, "q1", Tls::Off, Tls::Off) && accepts(&mut guard, "q2", Tls::On, Tls::Off)
        );
        files::remove(&paths.qdevice_identity()).unwrap();
        assert!(accepts(&mut guard, "q1", Tls::On, Tls::Off));
    }
}
