//! Lets a follower with unusable content request a snapshot from its leader.
//!
//! raft-rs requests one that is no older than the follower's last entry, and the follower stores
//! nothing until it arrives. If that entry were not committed, the leader might need this follower
//! to commit it, and would never have such a snapshot. So the follower first accepts no entries
//! until all that it has are committed. After a few heartbeats it gives up and continues as before;
//! the driver may ask again.
//!
//! The request ends with the leader's term. The next leader may know of fewer committed entries, and
//! need this follower to commit more.

use raft::prelude::*;
use raft::{INVALID_INDEX, StateRole};

const HEARTBEATS_MAX: u64 = 4;

pub struct Replacement {
    ticks_max: u64,
    ticks_left: u64,
    /// Term of the last request.
    term: u64,
}

impl Replacement {
    pub fn new(heartbeat_ticks: u64) -> Self {
        Replacement { ticks_max: HEARTBEATS_MAX * heartbeat_ticks, ticks_left: 0, term: 0 }
    }

    pub fn begin<S: Storage>(&mut self, node: &mut RawNode<S>) {
        if node.raft.pending_request_snapshot == INVALID_INDEX {
            self.ticks_left = self.ticks_max;
            self.look(node);
        }
    }

    /// Call this before raft-rs handles `message`, or it would repeat the request to a new leader.
    pub fn hear<S: Storage>(&self, node: &mut RawNode<S>, message: &Message) {
        use MessageType::{MsgAppend, MsgHeartbeat, MsgSnapshot};
        let is_from_leader = matches!(message.get_msg_type(), MsgAppend | MsgHeartbeat | MsgSnapshot);
        if is_from_leader && message.term > self.term {
            node.raft.pending_request_snapshot = INVALID_INDEX;
        }
    }

    /// Whether `message` must not reach raft-rs.
    pub fn holds_back(&self, message: &Message) -> bool {
        self.ticks_left > 0 && message.get_msg_type() == MessageType::MsgAppend && !message.entries.is_empty()
    }

    pub fn tick(&mut self) {
        self.ticks_left = self.ticks_left.saturating_sub(1);
    }

    /// Requests the snapshot if that is possible now.
    pub fn look<S: Storage>(&mut self, node: &mut RawNode<S>) {
        let log = &node.raft.raft_log;
        let may_ask = node.raft.state == StateRole::Follower && log.committed == log.last_index();
        if self.ticks_left > 0 && may_ask && node.request_snapshot().is_ok() {
            self.ticks_left = 0;
            self.term = node.raft.term;
        }
    }
}
