//! The clients of one cluster, and the steps by which the vote moves between them.
//!
//! Two partitions must never count the vote at the same time. So after each election:
//!
//! 1. The members of the losing partitions are sent a refusal.
//! 2. The witness waits until each loser that had the vote has confirmed its refusal. If such a client has
//!    disconnected instead, a persistent witness waits until that client's lease must have run out.
//! 3. The winner is assigned a range of view numbers, which is written to disk.
//! 4. The winner's members are sent the vote. If the write is slow, [`Disk::allows_vote`] says whether they may get
//!    it before the write has completed.
//!
//! Times are milliseconds on the caller's monotonic clock.

use super::client::{Client, Decision, Views, silence_timeout_ms};
use super::disk::Disk;
use super::election::{self, Candidate};
use super::{ClusterId, ConnectionId, Memory, Output};
use crate::message::{Health, Kind, Message, error};
use crate::{Need, NodeId, Partition, Position};
use std::collections::BTreeMap;

/// The number of views after its first for which a vote remains valid.
const VIEWS_PER_GRANT: u64 = 8;

/// The connected clients of one cluster, and the state of its vote.
#[derive(Debug, Default)]
pub struct Cluster {
    id: ClusterId,
    /// The witness writes `memory` to disk.
    is_persistent: bool,
    /// The latest state, which may not be on disk yet.
    memory: Memory,
    pub disk: Disk,
    clients: BTreeMap<NodeId, Client>,
    last_winner: Option<Winner>,
    /// A holder that has disconnected may count the vote until this time.
    reserved_until: Option<u64>,
}

/// A partition that has won an election, and the view numbers assigned to it.
#[derive(Debug)]
struct Winner {
    partition: Partition,
    views: Views,
}

impl Cluster {
    /// Restores a cluster from its persisted state. With `None`, the cluster persists nothing.
    pub fn new(now: u64, id: ClusterId, memory: Option<Memory>) -> Cluster {
        let (is_persistent, memory) = (memory.is_some(), memory.unwrap_or_default());
        // The holders from before a restart may still count the vote.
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

    /// Whether the cluster has neither clients nor state to keep.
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
        let (node, client) = Client::from_init(now, connection, init, extended)?;
        if let Some(other) = self.clients.values().next() {
            if other.algorithm != client.algorithm {
                return Err(error::ALGORITHM_DIFFERS);
            }
            if other.tie_breaker != client.tie_breaker {
                return Err(error::TIE_BREAKER_DIFFERS);
            }
        }
        if self.clients.contains_key(&node) {
            return Err(error::DUPLICATE_NODE);
        }
        self.clients.insert(node, client);
        Ok(node)
    }

    /// Removes a client, and holds a new election. The client may not have noticed the disconnection, and may still
    /// count the vote. A persistent witness therefore reserves the vote until the client would have timed out.
    pub fn leave(&mut self, now: u64, node: NodeId, out: &mut Vec<Output>) {
        if let Some(client) = self.clients.remove(&node)
            && client.may_hold_vote()
            && self.is_persistent
        {
            self.reserved_until = self.reserved_until.max(Some(client.expires()));
        }
        self.decide(now, out);
    }

    /// Handles a message from an admitted client. Returns `None` if the message is unexpected or lacks an option.
    pub fn handle(&mut self, now: u64, node: NodeId, message: &Message, out: &mut Vec<Output>) -> Option<()> {
        let client = self.clients.get_mut(&node)?;
        client.last_message_at = now;
        match message.kind {
            Kind::Echo => {
                let health = (client.extended && self.disk.is_failing(now)).then_some(Health::Fail);
                client.send(&Message { health, ..message.reply(Kind::EchoReply) }, out);
            }
            Kind::Record if client.extended => self.handle_record(now, node, message, out)?,
            _ => {
                client.handle(node, message, out)?;
                self.decide(now, out);
            }
        }
        Some(())
    }

    /// Persists a change, but only while all members of the client's partition hold the vote. Otherwise there is no
    /// reply, and the client's request times out.
    fn handle_record(
        &mut self,
        now: u64,
        node: NodeId,
        request: &Message,
        out: &mut Vec<Output>,
    ) -> Option<()> {
        let revision = request.revision?;
        if self.is_in_granted_partition(node) {
            let client = self.clients.get_mut(&node)?;
            client.position = Some(Position { since: revision.made_in, revision });
            client.pending_reply =
                Some(Message { revision: Some(revision), ..request.reply(Kind::RecordReply) }.encode());
            self.store(now, Memory { revision, ..self.memory.clone() }, out);
        }
        Some(())
    }

    /// Whether `node` is a member of the last winner, and all of the winner's members hold the vote.
    fn is_in_granted_partition(&self, node: NodeId) -> bool {
        let Some(winner) = &self.last_winner else { return false };
        let members = &winner.partition.members;
        members.contains(&node)
            && members.iter().all(|id| self.clients.get(id).is_some_and(Client::is_granted))
    }

    /// Replaces the cluster's state, and requests its write if the witness is persistent.
    fn store(&mut self, now: u64, memory: Memory, out: &mut Vec<Output>) {
        self.memory = memory.clone();
        if self.is_persistent {
            let (number, memory) = self.disk.begin_write(now, memory);
            out.push(Output::Store { cluster: self.id.clone(), number, memory });
        }
    }

    /// Handles the completion of the write with this number.
    pub fn handle_stored(&mut self, now: u64, number: u64, out: &mut Vec<Output>) {
        self.disk.handle_written(now, number);
        if self.disk.is_current() {
            for client in self.clients.values_mut() {
                out.extend(client.pending_reply.take().map(|reply| Output::Send(client.connection, reply)));
            }
        }
        self.decide(now, out);
    }

    /// The time at which the reservation of the vote ends or a write becomes overdue, whichever is first.
    pub fn deadline(&self) -> Option<u64> {
        self.reserved_until.into_iter().chain(self.disk.deadline()).min()
    }

    pub fn tick(&mut self, now: u64, out: &mut Vec<Output>) {
        if self.deadline().is_some_and(|at| now >= at) {
            self.disk.tick(now);
            self.decide(now, out);
        }
    }

    /// Holds an election, refuses the losers, and grants the vote once no loser can still hold it. Does nothing while
    /// the reports of the clients contradict each other. It is called again after each event that may unblock it.
    fn decide(&mut self, now: u64, out: &mut Vec<Output>) {
        self.reserved_until.take_if(|until| now >= *until);
        let Some(candidates) = election::candidates(&self.clients, &self.memory) else { return };
        let winner = election::winner(&candidates);
        // While a disconnected holder may count the vote, only a partition that overlaps the last winner can get it.
        if self.reserved_until.is_some() && winner.is_some_and(|winner| !winner.is_active) {
            return;
        }
        let is_contested = self.refuse_losers(&candidates, winner, out);
        if let Some(winner) = winner
            && !is_contested
        {
            self.grant(now, winner, out);
        }
    }

    /// Sends a refusal to the members of all candidates but the winner. Without a winner, a candidate that awaits
    /// members is not refused either. Returns whether a refused client may still count the vote, because it has not
    /// confirmed the refusal yet.
    fn refuse_losers(
        &mut self,
        candidates: &[Candidate],
        winner: Option<&Candidate>,
        out: &mut Vec<Output>,
    ) -> bool {
        let mut is_contested = false;
        for candidate in candidates {
            let has_lost = match winner {
                Some(winner) => winner.partition != candidate.partition,
                // The missing members may be about to connect, and a refusal would stop the partition's resources.
                None => !candidate.awaits_members,
            };
            if !has_lost {
                continue;
            }
            let decision =
                if candidate.is_stale { Decision::Stale(self.memory.revision) } else { Decision::Refused };
            for client in self.members_of(candidate) {
                client.send_decision(decision, out);
                is_contested |= client.may_hold_vote();
            }
        }
        is_contested
    }

    /// Assigns view numbers to the winner and persists them. The vote is sent when the disk allows it.
    fn grant(&mut self, now: u64, winner: &Candidate, out: &mut Vec<Output>) {
        let partition = &winner.partition;
        let views = match &self.last_winner {
            Some(last) if last.partition == *partition => last.views,
            _ => {
                let text = format!("cluster {:?}: the vote goes to {:?}", self.id.name, partition.members);
                out.push(Output::Log(text));
                self.next_views(partition)
            }
        };
        self.last_winner = Some(Winner { partition: partition.clone(), views });
        self.store_grant(now, winner, views, out);
        let is_stored = self.disk.allows_vote(self.memory.views);
        // Clients without the extension get no view numbers, so they need not wait for the disk.
        for client in self.members_of(winner).filter(|client| is_stored || !client.extended) {
            client.send_decision(Decision::Granted(views), out);
        }
    }

    /// Chooses the range of view numbers in which a new winner may count the vote. It does not begin before the
    /// winner's current view.
    fn next_views(&self, partition: &Partition) -> Views {
        // When partitions merge, the configuration of the latest quorate view wins, so quorate views must be numbered
        // in the order in which they happened. A partition that has quorum only with the vote may share no node with
        // the previous quorum. Its range must therefore begin above all that were granted before. A majority needs no
        // such help, because one of its members knows the number of the previous quorate view.
        let floor = if partition.need == Need::Decisive { self.memory.views } else { 0 };
        let (current_view, _) = partition.ring;
        let first = floor.saturating_add(1).max(current_view);
        Views { first, last: first.saturating_add(VIEWS_PER_GRANT) }
    }

    /// Records the winner as the holder of the vote, and requests a write if that changes the state or this process
    /// has not written it yet.
    ///
    /// The stored revision is replaced by the winner's only if there is none, or if the winner
    /// [overrides](Candidate::overrides_memory) it. Otherwise only a `Record` message changes it.
    fn store_grant(&mut self, now: u64, winner: &Candidate, views: Views, out: &mut Vec<Output>) {
        let mut memory = Memory {
            holders: winner.partition.members.clone(),
            heartbeat_ms: winner.heartbeat_ms,
            views: self.memory.views.max(views.last),
            ..self.memory
        };
        if let Some(latest) = &winner.latest {
            if winner.overrides_memory || memory.revision.is_unset() {
                memory.revision = latest.revision;
                memory.config_version = latest.config_version;
            } else {
                memory.config_version = memory.config_version.max(latest.config_version);
            }
        }
        if memory == self.memory && !self.disk.needs_first_write() {
            return;
        }
        // The vote has to wait for a change of these three fields, however slow the disk is. It need not wait for
        // `views`, because earlier writes have reserved view numbers ahead. Nor need it wait for `holders`, because
        // clients allow for a witness that has forgotten them: on a new connection they count a vote only after one
        // lease period.
        let is_required = memory.heartbeat_ms != self.memory.heartbeat_ms
            || memory.revision != self.memory.revision
            || memory.config_version != self.memory.config_version;
        self.store(now, memory, out);
        if is_required {
            self.disk.require_last_write();
        }
    }

    /// The connected clients that have reported the candidate's partition.
    fn members_of(&mut self, candidate: &Candidate) -> impl Iterator<Item = &mut Client> {
        self.clients.values_mut().filter(|client| client.partition.as_ref() == Some(&candidate.partition))
    }
}
