//! A TCP proxy that delays TLS connections, and counts what it can see without their keys.
//!
//! It adds the round trip of TCP's handshake, but has no slow start and no limit of bandwidth.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, mpsc};
use std::thread;
use std::time::{Duration, Instant};

pub const ROUND_TRIP: Duration = Duration::from_millis(200);
/// The end of a handshake and the closing alert are shorter than this.
const REQUEST_BYTES_MIN: usize = 120;

#[derive(Default, Clone, Copy)]
pub struct Counts {
    pub handshakes: u32,
    pub requests: u32,
    /// The longest chain of answers that the client has got one after the other. Parallel connections count once.
    pub round_trips: u32,
}

/// All proxies of one client.
#[derive(Default, Clone)]
pub struct Network(Arc<Mutex<Counts>>);

/// What the client has sent on one connection since the last answer.
struct Flight {
    round_trip: u32,
    bytes: usize,
    is_hello: bool,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Network {
    /// Returns the address of a proxy for `server`, which runs until the process ends.
    pub fn proxy(&self, server: String) -> SocketAddr {
        let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let (address, network) = (listener.local_addr().expect("it is bound"), self.clone());
        thread::spawn(move || {
            for client in listener.incoming().map_while(Result::ok) {
                network
                    .connect(Arc::new(client), Arc::new(TcpStream::connect(&server).expect("pcsd listens")));
            }
        });
        address
    }

    /// Returns the counts of a client that has just ended, and forgets the answers that it has not awaited.
    pub fn take_counts(&self) -> Counts {
        let counts = *lock(&self.0);
        thread::sleep(ROUND_TRIP * 3);
        *lock(&self.0) = Counts::default();
        counts
    }

    fn connect(&self, client: Arc<TcpStream>, server: Arc<TcpStream>) {
        lock(&self.0).handshakes += 1;
        // The hello follows TCP's round trip.
        let round_trip = lock(&self.0).round_trips + 2;
        let flight = Arc::new(Mutex::new(Flight { round_trip, bytes: 0, is_hello: true }));
        let (counts, sent) = (self.0.clone(), flight.clone());
        let on_request = move |length: usize| {
            let (mut counts, mut flight) = (lock(&counts), lock(&sent));
            let before = flight.bytes;
            flight.bytes += length;
            if !flight.is_hello && before < REQUEST_BYTES_MIN && flight.bytes >= REQUEST_BYTES_MIN {
                counts.requests += 1;
                flight.round_trip = counts.round_trips + 1;
            }
        };
        carry(client.clone(), server.clone(), Instant::now() + ROUND_TRIP, on_request, || ());
        let counts = self.0.clone();
        carry(
            server,
            client,
            Instant::now(),
            |_| (),
            move || {
                let (mut counts, mut flight) = (lock(&counts), lock(&flight));
                counts.round_trips = counts.round_trips.max(flight.round_trip);
                (flight.bytes, flight.is_hello) = (0, false);
            },
        );
    }
}

/// Copies one direction with half of the delay, beginning at `opens_at`.
fn carry(
    from: Arc<TcpStream>,
    to: Arc<TcpStream>,
    opens_at: Instant,
    on_read: impl Fn(usize) + Send + 'static,
    on_delivery: impl Fn() + Send + 'static,
) {
    let (sender, receiver) = mpsc::channel();
    thread::spawn(move || {
        let mut buffer = vec![0; 1 << 16];
        while let Ok(length @ 1..) = (&*from).read(&mut buffer) {
            on_read(length);
            let _ = sender.send((Instant::now().max(opens_at) + ROUND_TRIP / 2, buffer[..length].to_vec()));
        }
    });
    thread::spawn(move || {
        let _ = to.set_nodelay(true);
        for (due, bytes) in receiver {
            thread::sleep(due.saturating_duration_since(Instant::now()));
            on_delivery();
            if (&*to).write_all(&bytes).is_err() {
                break;
            }
        }
        let _ = to.shutdown(Shutdown::Write);
    });
}
