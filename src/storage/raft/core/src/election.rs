//! Elections: what raft-rs leaves to its users, or does not do.

use crate::storage::LogTail;
use raft::prelude::*;
use raft::{INVALID_ID, Raft, RawNode, StateRole};

/// Election timeouts from a seeded generator. When raft-rs resets its timer, it draws a timeout
/// from the process's global generator, which no simulation could reproduce. So after each call
/// that has reset the timer, this draws the timeout again.
pub struct ElectionTimeout {
    state: u64,
    election_ticks: u64,
    campaign_ticks: u64,
    seen: Option<(u64, StateRole, usize)>,
}

impl ElectionTimeout {
    pub fn new(seed: u64, election_ticks: u64, campaign_ticks: u64) -> Self {
        ElectionTimeout { state: seed, election_ticks, campaign_ticks, seen: None }
    }

    /// SplitMix64.
    fn next(&mut self) -> u64 {
        self.state = self.state.wrapping_add(0x9E3779B97F4A7C15);
        let mut z = self.state;
        z = (z ^ (z >> 30)).wrapping_mul(0xBF58476D1CE4E5B9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94D049BB133111EB);
        z ^ (z >> 31)
    }

    pub fn settle(&mut self, raft: &mut Raft<LogTail>) {
        let now = (raft.term, raft.state, raft.election_elapsed);
        let reset = match self.seen {
            None => true,
            Some((term, role, elapsed)) => now.0 != term || now.1 != role || now.2 < elapsed,
        };
        if reset {
            // One to two times the minimum, as in raft-rs.
            let least = match raft.state {
                StateRole::Follower | StateRole::Leader => self.election_ticks,
                StateRole::PreCandidate | StateRole::Candidate => self.campaign_ticks,
            };
            let ticks = least + self.next() % least;
            raft.set_randomized_election_timeout(ticks as usize);
        }
        self.seen = Some(now);
    }
}

/// Elections while the state machine is far behind, or never finishes an entry.
///
/// raft-rs refuses to start an election while a committed membership change is not applied, because
/// it would count the votes of the wrong members. To find one, it reads all entries that are
/// committed but not applied. But the core applies a change to its own configuration as soon as it
/// gives out the entry, without the state machine, and the log tail knows where later changes are.
/// So during a call that may start an election, raft-rs is told that everything before the next
/// such change is applied. `configured_to`: the configuration has all changes up to this entry.
pub fn may_stand<T>(
    node: &mut RawNode<LogTail>,
    configured_to: u64,
    call: impl FnOnce(&mut RawNode<LogTail>) -> T,
) -> T {
    let log = &node.raft.raft_log;
    let (applied, committed) = (log.applied, log.committed);
    let unchanged_to = node.store().unchanged_after(applied.max(configured_to)).min(committed);
    // A leader starts no election, and needs the applied index for other reasons.
    if node.raft.state == StateRole::Leader || unchanged_to <= applied {
        return call(node);
    }
    node.raft.raft_log.applied = unchanged_to;
    let result = call(node);
    node.raft.raft_log.applied = applied;
    result
}

/// Limits how long a leader without a quorum continues. raft-rs checks once per election timeout
/// that it has heard from a majority since the last check; this checks more often.
pub struct Lease {
    election_ticks: u64,
    lease_ticks: u64,
}

impl Lease {
    pub fn new(election_ticks: u64, lease_ticks: u64) -> Self {
        Lease { election_ticks, lease_ticks }
    }

    /// Call this after each tick.
    pub fn look(&self, raft: &mut Raft<LogTail>) {
        let elapsed = raft.election_elapsed as u64;
        // raft-rs's own check resets the counter. A check right after it would find no active
        // members.
        let due = elapsed > 0
            && elapsed.is_multiple_of(self.lease_ticks)
            && elapsed + self.lease_ticks <= self.election_ticks;
        if raft.state != StateRole::Leader || !due {
            return;
        }
        let mut look = Message::default();
        look.set_msg_type(MessageType::MsgCheckQuorum);
        look.from = raft.id;
        // Stepping down is not an error.
        let _ = raft.step(look);
    }
}

/// Keeps a request to take over leadership while the configuration lacks a committed membership
/// change. raft-rs would drop it, and the leader that sent it would wait for an election timeout in
/// vain, without accepting writes.
pub struct Takeover {
    /// The sender gives up after this time.
    patience_ticks: u64,
    waiting: Option<(Message, u64)>,
}

impl Takeover {
    pub fn new(patience_ticks: u64) -> Self {
        Takeover { patience_ticks, waiting: None }
    }

    /// Whether `message` is such a request.
    pub fn asks(message: &Message) -> bool {
        message.get_msg_type() == MessageType::MsgTimeoutNow
    }

    /// Call this after raft-rs has handled `request`.
    pub fn stepped(&mut self, raft: &Raft<LogTail>, request: Message) {
        self.waiting = Self::is_held_up(raft, &request).then_some((request, 0));
    }

    pub fn tick(&mut self) {
        let patience = self.patience_ticks;
        self.waiting = self.waiting.take().map(|(request, age)| (request, age + 1)).filter(|(_, age)| *age < patience);
    }

    /// Call this after the configuration may have caught up.
    pub fn retry(&mut self, node: &mut RawNode<LogTail>) {
        self.waiting = self.waiting.take().filter(|(request, _)| {
            Self::stands(&node.raft, request)
                && node.step(request.clone()).is_ok()
                && Self::is_held_up(&node.raft, request)
        });
    }

    /// Whether the sender still leads, and this node follows it and may become leader.
    fn stands(raft: &Raft<LogTail>, request: &Message) -> bool {
        let is_from_leader = raft.term == request.term && raft.leader_id == request.from;
        raft.state == StateRole::Follower && raft.promotable() && is_from_leader
    }

    fn is_held_up(raft: &Raft<LogTail>, request: &Message) -> bool {
        Self::stands(raft, request) && raft.raft_log.applied < raft.raft_log.committed
    }
}

// Makes a learner forget a silent leader. In raft-rs, a voter then starts an election and so
// forgets the old leader; a learner never does, and would name a dead leader for ever.

/// Call this after each tick.
pub fn forget_leader(raft: &mut Raft<LogTail>) {
    let is_silent = raft.election_elapsed >= raft.randomized_election_timeout();
    if raft.state == StateRole::Follower && !raft.promotable() && is_silent {
        raft.leader_id = INVALID_ID;
    }
}
