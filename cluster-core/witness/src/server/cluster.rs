//! The clients of one cluster, and the steps by which the vote moves between them.
//!
//! Refusals go out first. The winner gets the vote when they are confirmed, no lost client can still count it, and the
//! decision is on disk. A failing disk does not hold up a vote whose view numbers it has stored ahead.

use super::disk::Disk;
use super::election::{self, Candidate};
use super::{ClusterId, ConnectionId, Memory, Output};
use crate::message::{Health, Kind, List, Message, Vote, error};
use crate::{Algorithm, Need, NodeId, Partition, Position, Revision, Ring, TieBreaker};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

const HEARTBEAT_MS: RangeInclusive<u32> = 1000..=120_000;
/// The view numbers that one vote is valid for.
const VIEWS_PER_GRANT: u64 = 8;

#[derive(Debug, Default)]
pub struct Cluster {
    id: ClusterId,
    is_persistent: bool,
    memory: Memory,
    pub disk: Disk,
    clients: BTreeMap<NodeId, Client>,
    /// The last winner, with its view numbers.
    winner: Option<(Partition, (u64, u64))>,
    /// A holder that has disconnected may count the vote until this time.
    reserved_until: Option<u64>,
}

#[derive(Debug, Default)]
pub struct Client {
    pub connection: ConnectionId,
    pub extended: bool,
    pub algorithm: Algorithm,
    pub tie_breaker: TieBreaker,
    pub keep_active: bool,
    pub heartbeat_ms: u64,
    /// The nodes in the client's corosync.conf.
    pub configured: BTreeSet<NodeId>,
    pub config_version: u64,
    pub ring: Ring,
    pub partition: Option<Partition>,
    pub position: Option<Position>,
    pub health: Health,
    /// An administrator accepts the loss of changes. It counts for one grant.
    pub forced: bool,
    /// The decision that was sent for its current partition.
    pub decision: Option<Decision>,
    last_message_at: u64,
    /// The sequence number of the last vote that was sent.
    sequence: u32,
    /// It got the vote, and has not confirmed a refusal since.
    may_hold: bool,
    /// The reply to its last `Record`, held back until the change is on disk.
    pending_reply: Option<Vec<u8>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision {
    Granted((u64, u64)),
    Refused,
    Stale(Revision),
}

/// The silence after which a client is dropped: 1.5 heartbeats.
fn silence_timeout_ms(heartbeat_ms: u64) -> u64 {
    heartbeat_ms.min((*HEARTBEAT_MS.end()).into()) * 3 / 2
}

impl Client {
    pub fn expires(&self) -> u64 {
        self.last_message_at + silence_timeout_ms(self.heartbeat_ms)
    }

    fn send(&mut self, decision: Decision, out: &mut Vec<Output>) {
        if self.decision.replace(decision) == Some(decision) {
            return;
        }
        let (vote, views, revision) = match decision {
            Decision::Granted(views) => (Vote::Yes, Some(views), None),
            Decision::Refused => (Vote::No, None, None),
            Decision::Stale(revision) => (Vote::No, None, Some(revision)),
        };
        self.may_hold |= vote == Vote::Yes;
        self.forced = false;
        self.sequence = self.sequence.wrapping_add(1);
        let message = Message {
            sequence: Some(self.sequence),
            ring: Some(self.ring),
            vote: Some(vote),
            views: views.filter(|_| self.extended),
            revision: revision.filter(|_| self.extended),
            ..Message::new(Kind::VoteInfo)
        };
        out.push(Output::Send(self.connection, message.encode()));
    }

    /// Handles a node list, and returns the vote for the reply. Decisions always follow as separate messages.
    fn handle_list(&mut self, message: &Message, node: NodeId) -> Option<Vote> {
        let nodes: BTreeSet<NodeId> = message.nodes.iter().copied().collect();
        match message.list? {
            List::FirstConfiguration | List::ChangedConfiguration => {
                (self.configured, self.config_version) = (nodes, message.config_version.unwrap_or(0));
            }
            List::Members => {
                self.ring = message.ring.filter(|_| nodes.contains(&node))?;
                self.forced = message.forced.unwrap_or_default();
                self.partition = Some(Partition {
                    ring: self.ring,
                    members: nodes,
                    need: message.need.unwrap_or_default(),
                });
                (self.position, self.decision) = (message.position.filter(|_| self.extended), None);
                self.health = message.health.unwrap_or_default();
                return Some(Vote::Wait);
            }
            List::Quorum => {}
        }
        Some(Vote::Unchanged)
    }
}

impl Cluster {
    /// Restores a cluster from its persisted state. With `None`, the cluster persists nothing.
    pub fn new(now: u64, id: ClusterId, memory: Option<Memory>) -> Cluster {
        let (is_persistent, memory) = (memory.is_some(), memory.unwrap_or_default());
        let reserved_until =
            (!memory.holders.is_empty()).then(|| now + silence_timeout_ms(memory.heartbeat_ms));
        Cluster { id, is_persistent, memory, reserved_until, ..Cluster::default() }
    }

    pub fn clients(&self) -> &BTreeMap<NodeId, Client> {
        &self.clients
    }

    pub fn memory(&self) -> &Memory {
        &self.memory
    }

    pub fn is_unused(&self) -> bool {
        self.clients.is_empty() && (!self.is_persistent || self.memory == Memory::default())
    }

    /// Admits a client by its `Init` message. Returns its node id, or an [`error`] code.
    pub fn join(
        &mut self,
        now: u64,
        connection: ConnectionId,
        init: &Message,
        extended: bool,
    ) -> Result<NodeId, u16> {
        let Message {
            node: Some(node),
            algorithm: Some(algorithm),
            tie_breaker: Some(tie_breaker),
            ring: Some(ring),
            ..
        } = *init
        else {
            return Err(error::UNEXPECTED);
        };
        let heartbeat_ms =
            init.heartbeat_ms.filter(|ms| HEARTBEAT_MS.contains(ms)).ok_or(error::HEARTBEAT)?.into();
        match self.clients.values().next() {
            Some(other) if other.algorithm != algorithm => return Err(error::ALGORITHM_DIFFERS),
            Some(other) if other.tie_breaker != tie_breaker => return Err(error::TIE_BREAKER_DIFFERS),
            _ if self.clients.contains_key(&node) => return Err(error::DUPLICATE_NODE),
            _ => {}
        }
        let client = Client {
            connection,
            extended,
            algorithm,
            tie_breaker,
            heartbeat_ms,
            ring,
            last_message_at: now,
            ..Client::default()
        };
        self.clients.insert(node, client);
        Ok(node)
    }

    pub fn leave(&mut self, now: u64, node: NodeId, out: &mut Vec<Output>) {
        let holder = self.clients.remove(&node).filter(|client| client.may_hold && self.is_persistent);
        self.reserved_until = self.reserved_until.max(holder.map(|client| client.expires()));
        self.decide(now, out);
    }

    /// Handles a message from an admitted client. Returns `None` if the message is unexpected or lacks an option.
    pub fn handle(&mut self, now: u64, node: NodeId, message: &Message, out: &mut Vec<Output>) -> Option<()> {
        let client = self.clients.get_mut(&node)?;
        client.last_message_at = now;
        let with_vote =
            |kind, ring, vote| Message { ring: Some(ring), vote: Some(vote), ..message.reply(kind) };
        let reply = match message.kind {
            Kind::Echo => {
                let health = (client.extended && self.disk.is_failing(now)).then_some(Health::Fail);
                out.push(Output::Send(
                    client.connection,
                    Message { health, ..message.reply(Kind::EchoReply) }.encode(),
                ));
                return Some(());
            }
            Kind::SetOption => {
                let Message { heartbeat_ms, keep_active, .. } = *message;
                if let Some(ms) = heartbeat_ms {
                    client.heartbeat_ms = HEARTBEAT_MS.contains(&ms).then_some(ms)?.into();
                }
                client.keep_active = keep_active.unwrap_or(client.keep_active);
                Some(Message { heartbeat_ms, keep_active, ..message.reply(Kind::SetOptionReply) })
            }
            Kind::NodeList => {
                let vote = client.handle_list(message, node)?;
                Some(Message { list: message.list, ..with_vote(Kind::NodeListReply, client.ring, vote) })
            }
            Kind::Heuristics => {
                client.health = message.health?;
                Some(Message {
                    health: message.health,
                    ..with_vote(Kind::HeuristicsReply, client.ring, Vote::Unchanged)
                })
            }
            Kind::AskForVote => Some(with_vote(Kind::AskForVoteReply, client.ring, Vote::Unchanged)),
            Kind::VoteInfoReply => {
                let is_refusal = matches!(client.decision, Some(Decision::Refused | Decision::Stale(_)));
                client.may_hold &= !(is_refusal && message.sequence == Some(client.sequence));
                None
            }
            Kind::Record if client.extended => return self.record(now, node, message, out),
            _ => return None,
        };
        out.extend(reply.map(|reply| Output::Send(client.connection, reply.encode())));
        self.decide(now, out);
        Some(())
    }

    /// Persists a change, but only while all members of the winner hold the vote. Otherwise there is no reply, and the
    /// client's request times out.
    fn record(&mut self, now: u64, node: NodeId, message: &Message, out: &mut Vec<Output>) -> Option<()> {
        let revision = message.revision?;
        let holds_vote = |id| {
            self.clients.get(id).is_some_and(|client| matches!(client.decision, Some(Decision::Granted(_))))
        };
        let members = self.winner.as_ref().map(|(winner, _)| &winner.members);
        if members.is_some_and(|members| members.contains(&node) && members.iter().all(holds_vote)) {
            let client = self.clients.get_mut(&node)?;
            client.position = Some(Position { since: revision.made_in, revision });
            client.pending_reply =
                Some(Message { revision: Some(revision), ..message.reply(Kind::RecordReply) }.encode());
            self.store(now, Memory { revision, ..self.memory.clone() }, out);
        }
        Some(())
    }

    fn store(&mut self, now: u64, memory: Memory, out: &mut Vec<Output>) {
        self.memory = memory.clone();
        if self.is_persistent {
            let (number, memory) = self.disk.begin_write(now, memory);
            out.push(Output::Store { cluster: self.id.clone(), number, memory });
        }
    }

    /// Handles the completion of the write with this number.
    pub fn stored(&mut self, now: u64, number: u64, out: &mut Vec<Output>) {
        self.disk.handle_written(now, number);
        for client in self.clients.values_mut().filter(|_| self.disk.is_current()) {
            out.extend(client.pending_reply.take().map(|reply| Output::Send(client.connection, reply)));
        }
        self.decide(now, out);
    }

    pub fn deadline(&self) -> Option<u64> {
        self.reserved_until.into_iter().chain(self.disk.deadline()).min()
    }

    pub fn tick(&mut self, now: u64, out: &mut Vec<Output>) {
        if self.deadline().is_some_and(|at| now >= at) {
            self.disk.tick(now);
            self.decide(now, out);
        }
    }

    /// Holds an election, refuses the losers, and grants the vote once no loser can still hold it.
    fn decide(&mut self, now: u64, out: &mut Vec<Output>) {
        self.reserved_until.take_if(|until| now >= *until);
        let Some(candidates) = election::candidates(&self.clients, &self.memory) else { return };
        let winner = election::winner(&candidates);
        if self.reserved_until.is_some() && winner.is_some_and(|winner| !winner.is_active) {
            return;
        }
        let mut is_contested = false;
        for loser in candidates
            .iter()
            .filter(|candidate| winner.is_none_or(|winner| winner.partition != candidate.partition))
        {
            let decision =
                if loser.is_stale { Decision::Stale(self.memory.revision) } else { Decision::Refused };
            // Its other members may be about to connect, and a refusal would stop its resources.
            if winner.is_some() || !loser.awaits_members {
                for client in self.members_of(loser) {
                    client.send(decision, out);
                    is_contested |= client.may_hold;
                }
            }
        }
        if let Some(winner) = winner.filter(|_| !is_contested) {
            self.grant(now, winner, out);
        }
    }

    /// Assigns view numbers to the winner and persists them. The vote is sent when the disk allows it.
    fn grant(&mut self, now: u64, winner: &Candidate, out: &mut Vec<Output>) {
        let (partition, mut memory) = (&winner.partition, self.memory.clone());
        let views = match &self.winner {
            Some((last, views)) if last == partition => *views,
            _ => {
                // A majority of the nodes shares a member with every quorum, which already orders their views.
                let floor = if partition.need == Need::Decisive { memory.views } else { 0 };
                let first = floor.saturating_add(1).max(partition.ring.0);
                out.push(Output::Log(format!(
                    "cluster {:?}: the vote goes to {:?}",
                    self.id.name, partition.members
                )));
                (first, first.saturating_add(VIEWS_PER_GRANT))
            }
        };
        self.winner = Some((partition.clone(), views));
        (memory.holders, memory.heartbeat_ms) = (partition.members.clone(), winner.heartbeat_ms);
        memory.views = memory.views.max(views.1);
        if let Some((revision, config_version)) = winner.latest {
            if winner.overrides_memory || memory.revision.version == (0, 0) {
                (memory.revision, memory.config_version) = (revision, config_version);
            }
            memory.config_version = memory.config_version.max(config_version);
        }
        if memory != self.memory || self.disk.is_untested() {
            // Clients do not rely on the stored holders: they wait one lease on every new connection.
            let is_required =
                Memory { holders: self.memory.holders.clone(), views: self.memory.views, ..memory.clone() }
                    != self.memory;
            self.store(now, memory, out);
            if is_required {
                self.disk.require_last_write();
            }
        }
        let is_stored = self.disk.allows_vote(self.memory.views);
        for client in self.members_of(winner).filter(|client| is_stored || !client.extended) {
            client.send(Decision::Granted(views), out);
        }
    }

    fn members_of(&mut self, candidate: &Candidate) -> impl Iterator<Item = &mut Client> {
        self.clients.values_mut().filter(|client| client.partition.as_ref() == Some(&candidate.partition))
    }
}
