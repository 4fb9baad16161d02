//! Lets followers stand by while one client writes entry after entry.
//!
//! An entry needs only a majority. So the followers that were quickest with the entry before get it
//! at once, and the others later, with many entries in one message and one sync. To Raft this is a
//! slow network, so safety does not depend on it. Progress does: if a quick follower falls silent,
//! nothing is committed until the caller ends the standby.

use crate::storage::LogTail;
use crate::window::Window;
use raft::prelude::*;
use raft::{ProgressState, Raft, StateRole};

#[derive(Default)]
pub struct Standby {
    /// The voters that have acknowledged the last entry, in that order.
    quickest: Vec<u64>,
    /// The followers that get no entries for now.
    waiting: Vec<u64>,
}

impl Standby {
    pub fn has_waiting(&self) -> bool {
        !self.waiting.is_empty()
    }

    /// Call this with each message, before it is stepped.
    pub fn hear(&mut self, raft: &Raft<LogTail>, message: &Message) {
        let has_last = message.get_msg_type() == MessageType::MsgAppendResponse
            && !message.reject
            && message.index == raft.raft_log.last_index();
        if has_last && raft.prs().conf().voters().contains(message.from) && !self.quickest.contains(&message.from) {
            self.quickest.push(message.from);
        }
    }

    /// Call this before each proposal. All followers get it, unless `is_allowed` and all earlier
    /// entries are committed.
    pub fn choose(&mut self, raft: &mut Raft<LogTail>, window: &Window, is_allowed: bool) {
        let waiting = if is_allowed { self.not_needed(raft) } else { vec![] };
        self.quickest.clear();
        self.set_waiting(raft, window, waiting);
    }

    /// All followers get the next entries, and with them those that they have missed.
    pub fn end(&mut self, raft: &mut Raft<LogTail>, window: &Window) {
        self.set_waiting(raft, window, vec![]);
    }

    /// Call this after all that may have changed the node's role.
    pub fn settle(&mut self, raft: &mut Raft<LogTail>, window: &Window) {
        if raft.state != StateRole::Leader {
            self.choose(raft, window, false);
        }
    }

    fn not_needed(&self, raft: &Raft<LogTail>) -> Vec<u64> {
        let last = raft.raft_log.last_index();
        let Some(needed) = self.quickest.get(..raft.prs().conf().voters().ids().len() / 2) else { return vec![] };
        if raft.raft_log.committed != last {
            return vec![];
        }
        let may_wait = |id: &u64, progress: &Progress| {
            // One that is catching up must not be slowed down.
            let is_current = progress.next_idx > last || self.waiting.contains(id);
            *id != raft.id && !needed.contains(id) && progress.state == ProgressState::Replicate && is_current
        };
        raft.prs().iter().filter(|(id, progress)| may_wait(id, progress)).map(|(id, _)| *id).collect()
    }

    fn set_waiting(&mut self, raft: &mut Raft<LogTail>, window: &Window, waiting: Vec<u64>) {
        for id in self.waiting.iter().filter(|id| !waiting.contains(id)) {
            window.reopen(raft, *id);
        }
        for id in &waiting {
            window.close(raft, *id);
        }
        self.waiting = waiting;
    }
}

/// Makes the messages for the quick followers say no more than that `told` is committed. So they,
/// too, apply many entries in one transaction.
pub fn keep_commit(messages: &mut [Message], told: u64) {
    for message in messages {
        message.commit = message.commit.min(told);
    }
}
