//! Limits the bytes in flight to a follower. raft-rs counts only messages, and 256 of a megabyte
//! each would keep a slow network busy for a minute and fill the leader's memory.

use crate::storage::LogTail;
use raft::prelude::*;
use raft::{ProgressState, Raft, StateRole};
use std::collections::{HashMap, VecDeque};

#[derive(Default)]
struct Flight {
    /// Unacknowledged messages: their last entry, and their size.
    sent: VecDeque<(u64, u64)>,
    bytes: u64,
    is_full: bool,
}

pub struct Window {
    bytes_max: u64,
    messages_max: usize,
    flights: HashMap<u64, Flight>,
}

impl Window {
    pub fn new(bytes_max: u64, messages_max: usize) -> Self {
        Window { bytes_max, messages_max, flights: HashMap::new() }
    }

    /// Records a message that the leader sends.
    pub fn sent(&mut self, message: &Message, bytes: u64) {
        let Some(last) = message.entries.last() else { return };
        let flight = self.flights.entry(message.to).or_default();
        flight.sent.push_back((last.index, bytes));
        flight.bytes += bytes;
    }

    /// Call this after all messages of a Ready. A follower whose window is full gets one message
    /// for each that it acknowledges.
    pub fn settle(&mut self, raft: &mut Raft<LogTail>) {
        if raft.state != StateRole::Leader {
            return self.flights.clear();
        }
        let (bytes_max, messages_max) = (self.bytes_max, self.messages_max);
        self.flights.retain(|id, flight| {
            let Some(progress) = raft.mut_prs().get_mut(*id) else { return false };
            if progress.state != ProgressState::Replicate {
                // A follower that is being probed gets one message at a time. What was in flight is
                // lost.
                progress.ins.set_cap(messages_max);
                return false;
            }
            while flight.sent.front().is_some_and(|(last, _)| *last <= progress.matched) {
                flight.bytes -= flight.sent.pop_front().expect("not empty").1;
            }
            let is_full = flight.bytes >= bytes_max;
            if is_full != flight.is_full {
                flight.is_full = is_full;
                progress.ins.set_cap(if is_full { progress.ins.count().max(1) } else { messages_max });
            }
            !flight.sent.is_empty()
        });
    }
}
