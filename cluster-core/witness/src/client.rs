//! A node's end of the connection.
//!
//! A vote is a lease for one partition. It runs from the sending of the last request that was answered, so it ends
//! before the witness drops a silent client. On a new connection it counts only after one lease, because a restarted
//! witness may have forgotten a vote that another partition still counts.

use crate::message::{self, Decoder, Health, Kind, List, Message, Vote, error};
use crate::{Algorithm, Grant, NodeId, Partition, Position, Revision, Settings, Tls};
use serde::Serialize;
use std::collections::VecDeque;

/// The first and the longest pause between two attempts to connect.
const RETRY_MIN_MS: u64 = 50;
const RETRY_MAX_MS: u64 = 400;
const ECHOES_PER_HEARTBEAT: u64 = 4;
/// The limit of unrequested reads and messages between two echoes, so that a flood cannot keep the node busy.
const UNSOLICITED_MAX: u32 = 200;
/// A witness must not be able to exhaust the view numbers.
const VIEWS_AHEAD_MAX: u64 = 1 << 32;

/// An event for [`Client::handle`]. `connection` and `run` are the numbers from the [`Output`] that it results from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Input {
    Received { connection: u64, bytes: Vec<u8> },
    Closed { connection: u64, reason: String },
    Heuristics { run: u64, passed: bool },
}

/// An effect for the caller, which must carry them out in order. There is at most one connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Output {
    Connect {
        connection: u64,
        settings: Box<Settings>,
    },
    Send(Vec<u8>),
    StartTls,
    Close,
    /// Starts a run of the heuristics. A run that is still in progress can be cancelled.
    RunHeuristics {
        run: u64,
        commands: Vec<String>,
        timeout_ms: u64,
    },
}

/// The cluster and this node, as corosync.conf describes them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Identity {
    pub cluster: String,
    pub node: NodeId,
    pub nodes: Vec<NodeId>,
    pub config_version: u64,
}

/// The witness's answer for the current partition.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Answer {
    #[default]
    Undecided,
    Granted(Grant),
    Refused,
    /// The partition has missed a change of the configuration.
    Stale,
    /// There has been no contact for a lease.
    Unreachable,
}

/// The state of the connection and the vote, for display.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Status {
    pub connected: bool,
    pub tls: bool,
    /// The witness persists the latest change.
    pub remembers: bool,
    /// `undecided`, `granted`, `refused` or `none`.
    pub vote: &'static str,
    pub heuristics_passed: Option<bool>,
    /// The reason why there is no vote, if an administrator should know of it.
    pub problem: Option<String>,
}

/// The client's state machine. It does nothing until it has settings and a partition.
#[derive(Debug, Default)]
pub struct Client {
    settings: Option<Settings>,
    identity: Identity,
    partition: Option<Partition>,
    position: Position,
    connection: Option<Connection>,
    /// The number of the current or last connection. Inputs from earlier connections are ignored.
    connection_number: u64,
    retry_at: u64,
    retry_ms: u64,
    /// Why the last connection ended.
    failure: Option<String>,
    /// The witness counts as unreachable from this time on.
    contact_until: u64,
    heuristics: HeuristicsRuns,
    now: u64,
    outputs: Vec<Output>,
}

#[derive(Debug, Default)]
struct HeuristicsRuns {
    /// `None` until they have run for the current partition and connection.
    result: Option<Health>,
    /// The number of the last run that was started.
    last: u64,
    running: bool,
    /// The timeout of the run under way, or else the next regular run.
    due: Option<u64>,
}

#[derive(Debug, Default, PartialEq)]
enum Stage {
    #[default]
    Hello,
    Init,
    Established,
}

#[derive(Debug, Default)]
struct Connection {
    stage: Stage,
    decoder: Decoder,
    sequence: u32,
    tls: bool,
    /// The witness supports the extension that persists changes.
    extended: bool,
    /// The connection is closed at this time, unless an echo is answered first.
    expires: u64,
    /// Until an echo is answered, there is no lease.
    has_lease: bool,
    /// The state of the witness's disk in the last reply to an echo.
    disk_is_failing: bool,
    /// A vote on this connection counts only from this time on; see the module documentation.
    trusted_from: u64,
    next_echo: u64,
    /// Sequence numbers of unanswered echoes, and when they were sent.
    echoes: VecDeque<(u32, u64)>,
    /// See [`UNSOLICITED_MAX`].
    unsolicited: u32,
    /// The current partition was described on this connection.
    reported: bool,
    answer: Answer,
    /// An administrator has called [`Client::force`] for the current partition.
    forced: bool,
    /// The last change sent, and whether the witness has confirmed it.
    record: Option<(Revision, bool)>,
}

impl Client {
    /// Applies a corosync.conf. There is no vote until the next [`report`](Self::report).
    pub fn configure(&mut self, settings: Option<&Settings>, identity: Identity) {
        // These two fields change with the nodelist and the token. The witness never sees them, so they need no
        // reconnect.
        let relevant = |settings: &Settings| Settings { votes: 0, vote_wait_ms: 0, ..settings.clone() };
        if settings.map(relevant) != self.settings.as_ref().map(relevant) {
            self.close(None);
            self.contact_until = 0;
        }
        (self.settings, self.identity, self.partition) = (settings.cloned(), identity, None);
        self.heuristics = HeuristicsRuns { last: self.heuristics.last, ..HeuristicsRuns::default() };
        self.reset_answer();
        if self.is_connected() {
            self.send_nodes(List::ChangedConfiguration);
        }
    }

    /// Requests the vote for this partition, and releases the vote for any other.
    pub fn report(&mut self, now: u64, partition: Partition, position: Position) {
        self.position = position;
        if self.settings.is_none() || self.partition.as_ref() == Some(&partition) {
            return;
        }
        self.tick(now);
        self.partition = Some(partition);
        if self.contact_until == 0 {
            self.contact_until = now + self.lease_ms();
        }
        self.reset_answer();
        if self.is_connected() {
            self.begin_report();
        }
    }

    pub fn partition(&self) -> Option<&Partition> {
        self.partition.as_ref()
    }

    /// The witness's answer as of the last [`tick`](Self::tick).
    pub fn answer(&self) -> Answer {
        if self.contact_until > 0 && self.now >= self.contact_until {
            return Answer::Unreachable;
        }
        let Some(connection) = &self.connection else { return Answer::Undecided };
        match connection.answer {
            Answer::Granted(_) if !connection.has_lease || self.now < connection.trusted_from => {
                Answer::Undecided
            }
            // A witness without persistent state would let a node with a new disk replace the cluster's configuration
            // with an empty one.
            Answer::Granted(Grant { views: None })
                if self.position.revision.version == (0, 0) && !connection.forced =>
            {
                Answer::Stale
            }
            answer => answer,
        }
    }

    pub fn grant(&self) -> Option<Grant> {
        if let Answer::Granted(grant) = self.answer() { Some(grant) } else { None }
    }

    /// An administrator accepts the loss of the changes for which this partition is now refused.
    pub fn force(&mut self) {
        let is_stale = self.answer() == Answer::Stale;
        let Some(connection) = self.connection.as_mut().filter(|_| is_stale) else { return };
        connection.forced = true;
        if connection.extended {
            (connection.answer, connection.reported) = (Answer::Undecided, false);
            self.begin_report();
        }
    }

    /// Asks the witness to refuse its vote to partitions that lack this change.
    pub fn record(&mut self, revision: Revision) {
        let Some(connection) = self.connection.as_mut().filter(|connection| connection.extended) else {
            return;
        };
        connection.record = Some((revision, false));
        self.send(Message { revision: Some(revision), ..Message::new(Kind::Record) });
    }

    /// The witness reports that it cannot write its disk.
    pub fn disk_is_failing(&self) -> bool {
        self.connection.as_ref().is_some_and(|connection| connection.disk_is_failing)
    }

    /// Whether the witness has confirmed that it has persisted `revision`.
    pub fn has_recorded(&self, revision: Revision) -> bool {
        self.connection.as_ref().is_some_and(|connection| connection.record == Some((revision, true)))
    }

    pub fn handle(&mut self, now: u64, input: Input) {
        self.tick(now);
        let current = self.connection.as_ref().map(|_| self.connection_number);
        match input {
            Input::Received { connection, bytes } if Some(connection) == current => {
                if let Err(reason) = self.receive(&bytes) {
                    self.close(Some(reason));
                }
            }
            Input::Closed { connection, reason } if Some(connection) == current => self.close(Some(reason)),
            Input::Heuristics { run, passed } if self.heuristics.running && run == self.heuristics.last => {
                self.finish_heuristics(if passed { Health::Pass } else { Health::Fail })
            }
            _ => {}
        }
    }

    /// Advances the time: connects, sends echoes, and expires the connection and the heuristics.
    pub fn tick(&mut self, now: u64) {
        // Silence during a stall of this process says nothing about the witness. The lease ends nevertheless.
        let has_stalled = self.deadline().is_some_and(|due| now > due + self.lease_ms() / 2);
        if has_stalled && self.now < self.contact_until {
            self.contact_until = now + self.lease_ms();
        }
        self.now = now;
        match &self.connection {
            None if self.partition.is_some() && now >= self.retry_at => self.connect(),
            Some(connection) if now >= connection.expires => {
                self.close(Some("it does not answer".to_owned()))
            }
            Some(connection) if self.is_connected() && now >= connection.next_echo => self.send_echo(),
            _ => {}
        }
        match self.heuristics {
            HeuristicsRuns { due, .. } if due.is_none_or(|due| now < due) => {}
            HeuristicsRuns { running: true, .. } => self.finish_heuristics(Health::Fail),
            _ => self.run_heuristics(),
        }
    }

    /// The time at which [`tick`](Self::tick) must next be called.
    pub fn deadline(&self) -> Option<u64> {
        let future = |at: u64| (at > self.now).then_some(at);
        let next = match &self.connection {
            None => self.partition.as_ref().map(|_| self.retry_at.max(self.now)),
            Some(connection) if self.is_connected() => Some(connection.expires.min(connection.next_echo)),
            Some(connection) => Some(connection.expires),
        };
        let trusted = self.connection.as_ref().and_then(|connection| future(connection.trusted_from));
        [next, trusted, future(self.contact_until), self.heuristics.due].into_iter().flatten().min()
    }

    pub fn take_outputs(&mut self) -> Vec<Output> {
        std::mem::take(&mut self.outputs)
    }

    /// `None` without a witness.
    pub fn status(&self) -> Option<Status> {
        let host = &self.settings.as_ref()?.host;
        let connection = self.connection.as_ref().filter(|_| self.is_connected());
        let (vote, problem) = match self.answer() {
            Answer::Undecided => ("undecided", None),
            Answer::Granted(_) => ("granted", None),
            Answer::Refused => ("refused", None),
            Answer::Stale => {
                let text = "this partition lacks the latest configuration. Start a node that has it; or, if the absent \
                            nodes are down and their changes may be lost, run 'rhapsody quorum unblock'";
                ("refused", Some(text.to_owned()))
            }
            Answer::Unreachable => {
                let reason = self.failure.as_deref().unwrap_or("it does not answer");
                ("none", Some(format!("{host} is unreachable: {reason}")))
            }
        };
        let health = self.heuristics.result.filter(|health| *health != Health::Undefined);
        Some(Status {
            connected: connection.is_some(),
            tls: connection.is_some_and(|connection| connection.tls),
            remembers: connection.is_some_and(|connection| connection.extended),
            vote,
            heuristics_passed: health.map(|health| health == Health::Pass),
            problem,
        })
    }

    fn lease_ms(&self) -> u64 {
        self.settings.as_ref().map_or(0, |settings| settings.lease_ms)
    }

    fn is_connected(&self) -> bool {
        self.connection.as_ref().is_some_and(|connection| connection.stage == Stage::Established)
    }

    fn reset_answer(&mut self) {
        if let Some(connection) = &mut self.connection {
            (connection.answer, connection.reported, connection.forced) = (Answer::Undecided, false, false);
        }
    }

    fn connect(&mut self) {
        let Some(settings) = self.settings.clone() else { return };
        self.connection_number += 1;
        self.connection =
            Some(Connection { expires: self.now + settings.connect_timeout_ms, ..Connection::default() });
        self.outputs
            .push(Output::Connect { connection: self.connection_number, settings: Box::new(settings) });
        self.send(Message {
            cluster: Some(self.identity.cluster.clone()),
            known_options: Some(message::known_options(true)),
            ..Message::new(Kind::Hello)
        });
    }

    fn close(&mut self, reason: Option<String>) {
        self.outputs.extend(self.connection.take().map(|_| Output::Close));
        self.retry_ms = (2 * self.retry_ms).clamp(RETRY_MIN_MS, RETRY_MAX_MS);
        (self.retry_at, self.failure) = (self.now + self.retry_ms, reason);
    }

    fn send(&mut self, message: Message) {
        let Some(connection) = &mut self.connection else { return };
        connection.sequence = connection.sequence.wrapping_add(1);
        // A request may be followed by one read and one reply, which are not unsolicited.
        connection.unsolicited = connection.unsolicited.saturating_sub(2);
        if message.kind == Kind::Echo {
            connection.echoes.push_back((connection.sequence, self.now));
        }
        self.outputs.push(Output::Send(Message { sequence: Some(connection.sequence), ..message }.encode()));
    }

    fn send_echo(&mut self) {
        let (Some(connection), Some(settings)) = (&mut self.connection, &self.settings) else { return };
        (connection.next_echo, connection.unsolicited) =
            (self.now + settings.heartbeat_ms / ECHOES_PER_HEARTBEAT, 0);
        // With this algorithm, corosync-qnetd reconsiders its vote only on request.
        let must_request_vote = settings.algorithm == Algorithm::LastManStanding
            && connection.reported
            && !connection.extended
            && !matches!(connection.answer, Answer::Granted(_));
        self.send(Message::new(Kind::Echo));
        if must_request_vote {
            self.send(Message::new(Kind::AskForVote));
        }
    }

    fn receive(&mut self, bytes: &[u8]) -> Result<(), String> {
        self.connection.iter_mut().for_each(|connection| connection.decoder.push(bytes));
        while let Some(connection) = &mut self.connection {
            connection.unsolicited += 1;
            if connection.unsolicited > UNSOLICITED_MAX {
                return Err("it sends too much".to_owned());
            }
            let Some(message) = connection.decoder.next_message(message::BYTES_MAX)? else { break };
            self.handle_message(&message)?;
        }
        Ok(())
    }

    fn handle_message(&mut self, message: &Message) -> Result<(), String> {
        let (Some(connection), Some(settings)) = (&mut self.connection, &self.settings) else {
            return Ok(());
        };
        if let Some(code) = message.error.filter(|code| *code != error::NONE) {
            return Err(format!("it rejects this node: {}", error::text(code)));
        }
        match (&connection.stage, message.kind) {
            (Stage::Hello, Kind::HelloReply) => return self.send_init(message.tls.unwrap_or(Tls::Off)),
            (Stage::Init, Kind::InitReply) => {
                (connection.stage, connection.extended) =
                    (Stage::Established, message.knows(message::EXTENSION));
                connection.expires = self.now + settings.lease_ms;
                connection.trusted_from = connection.expires;
                if message.knows(message::KEEP_ACTIVE) {
                    self.send(Message {
                        keep_active: Some(settings.keep_active),
                        ..Message::new(Kind::SetOption)
                    });
                }
                self.send_echo();
                self.send_nodes(List::FirstConfiguration);
                self.begin_report();
            }
            (Stage::Established, Kind::EchoReply) => {
                let echo =
                    connection.echoes.pop_front().filter(|(number, _)| message.sequence == Some(*number));
                let (_, sent) = echo.ok_or("it answers an echo that was not sent")?;
                (connection.expires, connection.has_lease) = (sent + settings.lease_ms, true);
                connection.disk_is_failing = connection.extended && message.health == Some(Health::Fail);
                self.contact_until = self.contact_until.max(connection.expires);
                (self.retry_ms, self.failure) = (0, None);
            }
            (Stage::Established, Kind::VoteInfo) => {
                self.outputs.push(Output::Send(message.reply(Kind::VoteInfoReply).encode()));
                return self.handle_vote(message);
            }
            (Stage::Established, Kind::NodeListReply | Kind::AskForVoteReply | Kind::HeuristicsReply) => {
                return self.handle_vote(message);
            }
            (Stage::Established, Kind::RecordReply) => {
                if let Some((revision, confirmed)) = &mut connection.record {
                    *confirmed |= message.revision == Some(*revision);
                }
            }
            (Stage::Established, Kind::SetOptionReply) => {}
            (_, kind) => return Err(format!("it sends an unexpected message ({kind:?})")),
        }
        Ok(())
    }

    fn send_init(&mut self, offered: Tls) -> Result<(), String> {
        let (Some(connection), Some(settings)) = (&mut self.connection, &self.settings) else {
            return Ok(());
        };
        connection.tls = match (settings.tls, offered) {
            (Tls::Required, Tls::Off) => return Err("it does not offer TLS".to_owned()),
            (Tls::Off, Tls::Required) => return Err("it requires TLS".to_owned()),
            (local, _) => local != Tls::Off && offered != Tls::Off,
        };
        // Bytes that are already buffered would be mistaken for data that TLS has protected.
        if !connection.decoder.take_rest().is_empty() {
            return Err("it sends data before the handshake".to_owned());
        }
        connection.stage = Stage::Init;
        let init = Message {
            known_messages: Some(message::known_messages()),
            known_options: Some(message::known_options(true)),
            node: Some(self.identity.node),
            algorithm: Some(settings.algorithm),
            heartbeat_ms: u32::try_from(settings.heartbeat_ms).ok(),
            tie_breaker: Some(settings.tie_breaker),
            ring: Some(self.partition.as_ref().map_or((0, self.identity.node), |partition| partition.ring)),
            ..Message::new(Kind::Init)
        };
        if connection.tls {
            self.send(Message::new(Kind::StartTls));
            self.outputs.push(Output::StartTls);
        }
        self.send(init);
        Ok(())
    }

    fn handle_vote(&mut self, message: &Message) -> Result<(), String> {
        let (Some(connection), Some(partition)) = (&mut self.connection, &self.partition) else {
            return Ok(());
        };
        if !connection.reported || message.ring != Some(partition.ring) {
            return Ok(());
        }
        let ring = partition.ring.0;
        let is_valid =
            |(first, last): (u64, u64)| first <= last && ring < last && last - ring < VIEWS_AHEAD_MAX;
        connection.answer = match message.vote {
            Some(Vote::Yes) if !connection.extended => Answer::Granted(Grant { views: None }),
            Some(Vote::Yes) if message.views.is_some_and(is_valid) => {
                Answer::Granted(Grant { views: message.views })
            }
            Some(Vote::Yes) => return Err("its vote has invalid view numbers".to_owned()),
            Some(Vote::No) if message.revision.is_some() => Answer::Stale,
            Some(Vote::No) => Answer::Refused,
            _ => connection.answer,
        };
        Ok(())
    }

    fn send_nodes(&mut self, list: List) {
        self.send(Message {
            list: Some(list),
            nodes: self.identity.nodes.clone(),
            config_version: Some(self.identity.config_version),
            ..Message::new(Kind::NodeList)
        });
    }

    /// Runs the heuristics again, after which the partition is reported. An earlier result may be from before the fault
    /// that changed the membership.
    fn begin_report(&mut self) {
        self.heuristics.result = None;
        self.run_heuristics();
    }

    fn run_heuristics(&mut self) {
        let Some(configured) = self.settings.as_ref().and_then(|settings| settings.heuristics.as_ref())
        else {
            return self.finish_heuristics(Health::Undefined);
        };
        let runs = &mut self.heuristics;
        let timeout_ms =
            if runs.result.is_some() { configured.timeout_ms } else { configured.sync_timeout_ms };
        (runs.last, runs.running, runs.due) = (runs.last + 1, true, Some(self.now + timeout_ms));
        self.outputs.push(Output::RunHeuristics {
            run: runs.last,
            commands: configured.commands.clone(),
            timeout_ms,
        });
    }

    /// Stores the result. Then reports the partition if that is still due, or else a changed result.
    fn finish_heuristics(&mut self, result: Health) {
        let interval = self.settings.as_ref().and_then(|settings| settings.heuristics.as_ref()?.interval_ms);
        (self.heuristics.running, self.heuristics.due) =
            (false, interval.map(|interval| self.now + interval));
        let has_changed = self.heuristics.result.replace(result) != Some(result);
        let connection = self.connection.as_mut().filter(|connection| connection.stage == Stage::Established);
        let (Some(connection), Some(partition)) = (connection, &self.partition) else { return };
        let health = Some(result).filter(|result| *result != Health::Undefined);
        if !std::mem::replace(&mut connection.reported, true) {
            let (extended, forced) = (connection.extended, connection.forced);
            self.send(Message {
                list: Some(List::Members),
                ring: Some(partition.ring),
                nodes: partition.members.iter().copied().collect(),
                health,
                position: extended.then_some(self.position),
                need: extended.then_some(partition.need),
                forced: extended.then_some(forced),
                ..Message::new(Kind::NodeList)
            });
        } else if has_changed {
            self.send(Message { health, ..Message::new(Kind::Heuristics) });
        }
    }
}
