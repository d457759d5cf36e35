//! Blocking access to this node's engine, for the low-level tools, `crm` and completion.

use crate::pacemaker::Pacemaker;
use crate::reload_retries::ReloadRetries;
use crate::{
    Engine, EngineError, EngineKind, Pending, Subscription, protocol, selection, with_request_timeout,
};
use rhapsody_client::{Client, ClientError};
use rhapsody_host::Paths;
use rhapsody_reports::core::{CoreError, Event, Request, Response};
use std::io;
use std::time::Duration;
use tokio::runtime::Runtime;

type Result<T> = std::result::Result<T, ClientError>;

/// A blocking connection to this node's engine.
pub struct Session(Backend);

enum Backend {
    /// Agents call the tools in every monitor, so the embedded core is reached without starting a runtime.
    Socket(Client),
    /// Pacemaker has no such socket, so requests are translated into calls of its [`Engine`].
    Blocking(BlockingEngine),
}

/// An async engine, with a private runtime on which its calls are run to completion.
struct BlockingEngine {
    engine: Box<dyn Engine>,
    runtime: Runtime,
    timeout: Option<Duration>,
}

impl Session {
    /// Connects to this node's engine. Only root may connect, and on the embedded engine also `hacluster`. Other
    /// users get [`ClientError::Connect`], and have to go through pcsd. `program` names the caller to the core.
    pub fn connect(program: &str) -> Result<Session> {
        let paths = Paths::from_env();
        match Client::connect(program) {
            Err(ClientError::NotRunning { path, .. })
                if selection::detect(&paths) == EngineKind::Pacemaker =>
            {
                if !rustix::process::geteuid().is_root() {
                    return Err(ClientError::Connect { path, error: io::ErrorKind::PermissionDenied.into() });
                }
                Ok(Session(Backend::Blocking(BlockingEngine::pacemaker(&paths)?)))
            }
            client => Ok(Session(Backend::Socket(client?))),
        }
    }

    /// Sets the timeout of the following requests.
    pub fn set_timeout(&mut self, timeout: Duration) -> Result<()> {
        match &mut self.0 {
            Backend::Socket(client) => client.set_timeout(timeout)?,
            Backend::Blocking(blocking) => blocking.timeout = Some(timeout),
        }
        Ok(())
    }

    /// This node's name in the cluster.
    pub fn local_node(&self) -> Result<String> {
        match &self.0 {
            Backend::Socket(client) => Ok(client.hello().name.clone()),
            Backend::Blocking(blocking) => blocking.run(blocking.engine.local_node()),
        }
    }

    /// Sends a request of the core's protocol, and waits for the response.
    pub fn request(&mut self, request: Request) -> Result<Response> {
        match &mut self.0 {
            Backend::Socket(client) if request == Request::Reload => reload(client),
            Backend::Socket(client) => client.request(request),
            Backend::Blocking(blocking) => {
                blocking.run(Box::pin(protocol::dispatch(&*blocking.engine, request)))
            }
        }
    }

    /// Streams the events after number `since`. With 0, it streams only future events.
    pub fn events(self, since: u64) -> Result<Events> {
        Ok(Events(match self.0 {
            Backend::Socket(client) => Source::Socket(client.events(since)?),
            Backend::Blocking(blocking) => {
                Source::Blocking(blocking.run(blocking.engine.subscribe(since))?, blocking)
            }
        }))
    }
}

fn reload(client: &mut Client) -> Result<Response> {
    let retries = ReloadRetries::start();
    loop {
        match client.request(Request::Reload) {
            Err(ClientError::Core(error)) => {
                std::thread::sleep(retries.delay_after(&error).ok_or(ClientError::Core(error))?)
            }
            result => return result,
        }
    }
}

/// A blocking stream of events, from [`Session::events`].
pub struct Events(Source);

enum Source {
    Socket(rhapsody_client::Events),
    Blocking(Subscription, BlockingEngine),
}

impl Events {
    /// Returns `None` if no event arrived within `wait`.
    pub fn next(&mut self, wait: Duration) -> Result<Option<Event>> {
        match &mut self.0 {
            Source::Socket(events) => events.next(wait),
            Source::Blocking(subscription, blocking) => blocking.run(Box::pin(async {
                match tokio::time::timeout(wait, subscription.recv()).await {
                    Ok(None) => Err(EngineError::NotRunning),
                    received => Ok(received.ok().flatten()),
                }
            })),
        }
    }
}

impl BlockingEngine {
    fn pacemaker(paths: &Paths) -> io::Result<BlockingEngine> {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
        Ok(BlockingEngine { engine: Box::new(Pacemaker::new(paths)), runtime, timeout: None })
    }

    /// Runs an engine call to completion, and converts its error into the one that the socket's client would return.
    fn run<T>(&self, call: Pending<'_, T>) -> Result<T> {
        self.runtime.block_on(with_request_timeout(self.timeout, call)).map_err(|error| match error {
            EngineError::Core(error) => ClientError::Core(error),
            EngineError::NotRunning => ClientError::NotRunning {
                // There is no socket to name, so the error names the engine.
                path: self.engine.capabilities().engine.to_string().into(),
                error: io::ErrorKind::NotConnected.into(),
            },
            EngineError::Lost(reason) => ClientError::Io(io::Error::other(reason)),
            other => ClientError::Core(CoreError::Refused { text: other.to_string() }),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rhapsody_client::frame;
    use rhapsody_reports::core::{Hello, PROTOCOL, RequestFrame, ResponseFrame};
    use std::os::unix::net::UnixListener;

    #[test]
    fn a_reload_is_repeated_until_a_view_is_installed() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("socket");
        let listener = UnixListener::bind(&path).unwrap();
        let core = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let hello = Hello { protocol: PROTOCOL, build: "0".into(), name: "n1".into() };
            frame::write(&mut stream, &hello).unwrap();
            frame::read::<Hello>(&mut stream).unwrap();
            let not_ready = CoreError::NotReady { text: "no view is installed; try again".into() };
            for response in [Response::Error(not_ready), Response::Done] {
                let RequestFrame { id, request, .. } = frame::read(&mut stream).unwrap();
                assert_eq!(request, Request::Reload);
                frame::write(&mut stream, &ResponseFrame { id, response }).unwrap();
            }
        });
        let mut session = Session(Backend::Socket(Client::connect_to(&path, "test").unwrap()));
        assert_eq!(session.request(Request::Reload).unwrap(), Response::Done);
        core.join().unwrap();
    }
}
