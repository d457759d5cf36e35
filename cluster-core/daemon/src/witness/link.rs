//! A node's connection to its witness. Name lookup, certificates and TLS can all block, so they have their own thread.

use super::stream::Stream;
use super::{Waker, certificates, heuristics, tls};
use crate::log;
use anyhow::{Result, anyhow};
use rhapsody_host::Paths;
use rhapsody_witness::Settings;
use rhapsody_witness::client::{Input, Output};
use std::net::{SocketAddr, TcpStream, ToSocketAddrs};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::Duration;

/// The pause after each read, so that a flood cannot fill the event loop's queue before the node closes the
/// connection.
const READ_PAUSE: Duration = Duration::from_millis(1);

type Deliver = Arc<dyn Fn(Input) + Send + Sync>;

pub struct Link {
    paths: Paths,
    deliver: Deliver,
    /// The thread, which is started with the first connection.
    worker: Option<(Sender<Output>, Waker)>,
    heuristics: Option<heuristics::Run>,
}

impl Link {
    pub fn new(paths: Paths, deliver: impl Fn(Input) + Send + Sync + 'static) -> Link {
        Link { paths, deliver: Arc::new(deliver), worker: None, heuristics: None }
    }

    /// Never blocks. If a thread cannot be started, the node's own timeouts take over.
    pub fn carry_out(&mut self, output: Output) {
        if let Err(error) = self.dispatch(output) {
            log::error(format!("cannot start a thread for the witness: {error}"));
        }
    }

    fn dispatch(&mut self, output: Output) -> std::io::Result<()> {
        let deliver = self.deliver.clone();
        if let Output::RunHeuristics { run, commands, timeout_ms } = output {
            let done = move |passed| deliver(Input::Heuristics { run, passed });
            self.heuristics.replace(heuristics::Run::start(commands, timeout_ms, done)?);
            return Ok(());
        }
        let (sender, waker) = match &mut self.worker {
            Some(worker) => worker,
            slot => {
                let ((sender, outputs), waker) = (channel(), Waker::new()?);
                let (paths, woken) = (self.paths.clone(), waker.clone());
                super::thread("witness").spawn(move || {
                    Worker { paths, deliver, connection: 0, stream: None, resolved: None }
                        .run(&outputs, &woken)
                })?;
                slot.insert((sender, waker))
            }
        };
        let _ = sender.send(output);
        waker.wake();
        Ok(())
    }
}

struct Worker {
    paths: Paths,
    deliver: Deliver,
    connection: u64,
    stream: Option<Stream>,
    /// The last lookup that succeeded. The name server may be on the other side of a split.
    resolved: Option<(Settings, Vec<SocketAddr>)>,
}

impl Worker {
    fn run(mut self, outputs: &Receiver<Output>, waker: &Waker) {
        loop {
            let mut poll_fds: Vec<_> =
                self.stream.iter().map(Stream::poll_fd).chain([waker.poll_fd()]).collect();
            let _ = rustix::event::poll(&mut poll_fds, None);
            waker.reset();
            let waiting: Vec<Output> = outputs.try_iter().collect();
            // Attempts that the node has abandoned meanwhile are skipped.
            let obsolete = waiting.iter().rposition(|output| *output == Output::Close).unwrap_or(0);
            let done = waiting.into_iter().skip(obsolete).try_for_each(|output| self.carry_out(output));
            if let Err(error) = done.and_then(|()| self.read()) {
                self.stream = None;
                (self.deliver)(Input::Closed { connection: self.connection, reason: format!("{error:#}") });
            }
        }
    }

    fn carry_out(&mut self, output: Output) -> Result<()> {
        match (output, &mut self.stream) {
            (Output::Connect { connection, settings }, _) => {
                self.connection = connection;
                self.stream = Some(Stream::new(self.connect(&settings)?)?);
            }
            (Output::Send(bytes), Some(stream)) => stream.send(&bytes)?,
            (Output::StartTls, Some(stream)) => {
                certificates::prepare(&self.paths)?;
                let session = tls::connect(&self.paths.qdevice_ca(), &self.paths.qdevice_identity())?;
                stream.start_tls(session, tls::SERVER_NAME.to_owned(), &[])?;
            }
            (Output::Close, _) => self.stream = None,
            _ => {}
        }
        Ok(())
    }

    fn read(&mut self) -> Result<()> {
        if let Some(bytes) =
            self.stream.as_mut().map(Stream::exchange).transpose()?.filter(|bytes| !bytes.is_empty())
        {
            (self.deliver)(Input::Received { connection: self.connection, bytes });
            std::thread::sleep(READ_PAUSE);
        }
        Ok(())
    }

    fn connect(&mut self, settings: &Settings) -> Result<TcpStream> {
        let mut addresses = match ((settings.host.as_str(), settings.port).to_socket_addrs(), &self.resolved)
        {
            (Ok(resolved_addresses), _) => resolved_addresses.collect(),
            (Err(_), Some((earlier, resolved_addresses))) if earlier.is_same_witness(settings) => {
                resolved_addresses.clone()
            }
            (Err(error), _) => return Err(error.into()),
        };
        self.resolved = Some((settings.clone(), addresses.clone()));
        addresses
            .retain(|address| settings.ip_version.is_none_or(|version| address.is_ipv4() == (version == 4)));
        // One share of the time is left for the handshake.
        let timeout = Duration::from_millis(settings.connect_timeout_ms) / (addresses.len() as u32 + 1);
        let mut failure = anyhow!("it has no address of the wanted IP version");
        for address in addresses {
            match TcpStream::connect_timeout(&address, timeout) {
                Ok(socket) => return Ok(socket),
                Err(error) => failure = error.into(),
            }
        }
        Err(failure)
    }
}
