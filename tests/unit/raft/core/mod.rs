//! Tests of what the crate adds to raft-rs. `scripts/test raft` runs them.

mod election;
mod replacement;
mod storage;
mod window;

use crate::storage::LogTail;
use raft::StateRole;
use raft::prelude::*;

pub const ELECTION_TICKS: u64 = 10;

pub fn entry(index: u64, term: u64) -> Entry {
    let mut entry = Entry::default();
    entry.index = index;
    entry.term = term;
    entry.data = vec![b'x'; 10].into();
    entry
}

pub fn change(index: u64, term: u64) -> Entry {
    let mut entry = entry(index, term);
    entry.set_entry_type(EntryType::EntryConfChangeV2);
    entry
}

/// A log after a snapshot of entry 1, in term 1.
pub fn log(voters: &[u64], learners: &[u64], entries: &[Entry]) -> LogTail {
    let mut snapshot = Snapshot::default();
    let metadata = snapshot.mut_metadata();
    metadata.index = 1;
    metadata.term = 1;
    metadata.mut_conf_state().voters = voters.to_vec();
    metadata.mut_conf_state().learners = learners.to_vec();
    let log = LogTail::new(1 << 20, snapshot);
    for entry in entries {
        log.load(entry.clone());
    }
    log
}

/// Node 1, which knows that the entries up to `commit` are committed, and has applied entry 1.
pub fn node(log: LogTail, term: u64, commit: u64) -> RawNode<LogTail> {
    let mut state = HardState::default();
    state.term = term;
    state.commit = commit;
    log.set_initial_hard_state(state);
    let config = Config {
        id: 1,
        applied: 1,
        election_tick: ELECTION_TICKS as usize,
        heartbeat_tick: 1,
        check_quorum: true,
        pre_vote: true,
        ..Default::default()
    };
    let logger = slog::Logger::root(slog::Discard, slog::o!());
    RawNode::new(&config, log, &logger).expect("a valid configuration")
}

pub fn message(kind: MessageType, from: u64, term: u64) -> Message {
    let mut message = Message::default();
    message.set_msg_type(kind);
    message.from = from;
    message.to = 1;
    message.term = term;
    message
}

/// Makes `node` a follower of node 2.
pub fn follow(node: &mut RawNode<LogTail>, term: u64) {
    node.step(message(MessageType::MsgHeartbeat, 2, term)).expect("a heartbeat");
    assert_eq!(node.raft.leader_id, 2);
}

pub fn lead(node: &mut RawNode<LogTail>) {
    node.raft.become_candidate();
    node.raft.become_leader();
    assert_eq!(node.raft.state, StateRole::Leader);
}
