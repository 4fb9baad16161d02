//! raft-rs as a pure state machine behind a small C ABI; `../core_abi.h` is the same ABI for C++.
//!
//! One `Core` is one node. It has no thread and no clock, and does no I/O: its caller, the driver,
//! passes in events and takes out a `Ready` of work to do. Not thread-safe.
//!
//! Returned pointers stay valid until the same function is called on the same core again.

mod abi;
mod election;
mod logger;
mod replacement;
mod storage;
mod window;

#[cfg(test)]
#[path = "../../../../../tests/unit/raft/core/mod.rs"]
mod tests;

use abi::*;
use election::{ElectionTimeout, Lease, Takeover};
use protobuf::Message as _;
use raft::prelude::*;
use raft::{SnapshotStatus, StateRole};
use replacement::Replacement;
use storage::LogTail;
use window::Window;

/// Collects the state that a node has on disk, from which its core starts.
pub struct Builder {
    config: CoreConfig,
    storage: LogTail,
    write_log: WriteLog,
}

pub struct Core {
    node: RawNode<LogTail>,
    timeout: ElectionTimeout,
    lease: Lease,
    takeover: Takeover,
    replacement: Replacement,
    window: Window,
    /// Index of the last entry of the Ready that is being persisted.
    writing_to: u64,
    /// The last committed entry that a Ready has given out.
    given_out: u64,
    /// The same, once the caller has handled that Ready and so has applied its membership changes.
    configured_to: u64,
    /// The commit index that all followers were sent last.
    told_commit: u64,
    ready: ReadyBuffers,
    /// Holds what the last call returned by pointer.
    scratch: Vec<u8>,
    listed: Vec<Entry>,
    listed_views: Vec<EntryView>,
}

impl Core {
    /// Runs after every call that may have changed the node's role, term or timer.
    fn settle(&mut self) {
        self.timeout.settle(&mut self.node.raft);
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_builder(
    config: *const CoreConfig,
    snapshot: SnapshotView,
    write_log: WriteLog,
) -> *mut Builder {
    unsafe {
        let config = *config;
        let storage = LogTail::new(config.tail_bytes_max, snapshot.to_snapshot());
        Box::into_raw(Box::new(Builder { config, storage, write_log }))
    }
}

/// Adds an entry of the node's log, in order of index. Drops its data if that does not fit the
/// tail.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_builder_entry(b: *mut Builder, entry: EntryView) {
    unsafe {
        (*b).storage.load(entry.to_entry());
    }
}

/// Drops the entries added so far.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_builder_restart(b: *mut Builder) {
    unsafe {
        (*b).storage.clear();
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_builder_free(b: *mut Builder) {
    unsafe {
        drop(Box::from_raw(b));
    }
}

/// Consumes the builder.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_start(b: *mut Builder, hard_state: HardStateView) -> *mut Core {
    unsafe {
        let b = *Box::from_raw(b);
        let mut state = HardState::default();
        state.term = hard_state.term;
        state.vote = hard_state.vote;
        state.commit = hard_state.commit;
        b.storage.end_load();
        b.storage.set_initial_hard_state(state);
        let c = b.config;
        let config = Config {
            id: c.id,
            applied: c.applied,
            election_tick: c.election_ticks as usize,
            max_election_tick: 2 * c.campaign_ticks as usize,
            heartbeat_tick: c.heartbeat_ticks as usize,
            max_size_per_msg: c.message_bytes_max,
            max_inflight_msgs: c.inflight_messages_max as usize,
            max_uncommitted_size: c.uncommitted_bytes_max,
            max_committed_size_per_ready: c.committed_bytes_per_ready_max,
            check_quorum: true,
            pre_vote: true,
            skip_bcast_commit: true, // see raft_core_owes_update
            ..Default::default()
        };
        let writing_to = b.storage.last();
        let logger = logger::to_callback(b.write_log, c.log_level);
        let node = RawNode::new(&config, b.storage, &logger).expect("a valid configuration");
        let mut core = Core {
            node,
            timeout: ElectionTimeout::new(c.timeout_seed, c.election_ticks, c.campaign_ticks),
            lease: Lease::new(c.election_ticks, c.lease_ticks),
            takeover: Takeover::new(c.election_ticks),
            replacement: Replacement::new(c.heartbeat_ticks),
            window: Window::new(c.inflight_bytes_max, c.inflight_messages_max as usize),
            writing_to,
            given_out: 0,
            configured_to: 0,
            told_commit: 0,
            ready: ReadyBuffers::default(),
            scratch: vec![],
            listed: vec![],
            listed_views: vec![],
        };
        core.settle();
        Box::into_raw(Box::new(core))
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_free(core: *mut Core) {
    unsafe {
        drop(Box::from_raw(core));
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_tick(core: *mut Core) {
    unsafe {
        let core = &mut *core;
        election::may_stand(&mut core.node, core.configured_to, |node| node.tick());
        core.lease.look(&mut core.node.raft);
        core.takeover.tick();
        core.replacement.tick();
        election::forget_leader(&mut core.node.raft);
        core.settle();
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_campaign(core: *mut Core) {
    unsafe {
        let core = &mut *core;
        // raft-rs would let a learner, and even a node without any members, start an election.
        if !core.node.raft.promotable() {
            return;
        }
        // Refused only while the configuration lacks a committed change; the timeout triggers a retry.
        let _ = election::may_stand(&mut core.node, core.configured_to, |node| node.campaign());
        core.settle();
    }
}

/// Proposes `count` consecutive entries, at least one, in one message. Returns the index of the
/// first one, or 0 if all were refused: this node does not lead, is transferring its leadership, or
/// has too much uncommitted data.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_propose(core: *mut Core, data: *const Slice, count: usize) -> u64 {
    unsafe {
        let core = &mut *core;
        let raft = &mut core.node.raft;
        if raft.state != StateRole::Leader {
            return 0;
        }
        let mut message = Message::default();
        message.set_msg_type(MessageType::MsgPropose);
        message.from = raft.id;
        for each in std::slice::from_raw_parts(data, count) {
            let mut entry = Entry::default();
            entry.data = each.to_vec().into();
            message.mut_entries().push(entry);
        }
        if raft.step(message).is_err() {
            return 0;
        }
        core.told_commit = raft.raft_log.committed;
        raft.raft_log.last_index() - count as u64 + 1
    }
}

/// Whether this leader has committed entries and no message on its way says so.
/// Followers hear it with the next entries, and with each heartbeat. To send it at once would
/// double the messages of a write that comes alone.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_owes_update(core: *const Core) -> bool {
    unsafe {
        let raft = &(*core).node.raft;
        let commit = raft.raft_log.committed;
        raft.state == StateRole::Leader
            && (*core).told_commit < commit
            && raft.prs().iter().any(|(id, peer)| *id != raft.id && peer.committed_index < commit)
    }
}

/// Sends followers the commit index. Precondition: raft_core_owes_update().
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_send_update(core: *mut Core) {
    unsafe {
        let core = &mut *core;
        core.told_commit = core.node.raft.raft_log.committed;
        core.node.raft.bcast_append();
    }
}

/// Like raft_core_propose. While another change is not applied, the entry at the returned index is
/// an empty normal one, and nothing changes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_propose_change(core: *mut Core, kind: ChangeKind, id: u64, context: Slice) -> u64 {
    unsafe {
        let core = &mut *core;
        if core.node.raft.state != StateRole::Leader {
            return 0;
        }
        let mut change = ConfChange::default();
        change.node_id = id;
        change.context = context.to_vec().into();
        change.set_change_type(match kind {
            ChangeKind::AddVoter => ConfChangeType::AddNode,
            ChangeKind::Remove => ConfChangeType::RemoveNode,
            ChangeKind::AddLearner => ConfChangeType::AddLearnerNode,
        });
        match core.node.propose_conf_change(vec![], change) {
            Ok(()) => core.node.raft.raft_log.last_index(),
            Err(_) => 0,
        }
    }
}

/// Applies a committed membership change. Returns the encoded ConfState as of this entry, and the
/// context that was proposed with the change.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_apply_change(core: *mut Core, data: Slice, context: *mut Slice) -> Slice {
    unsafe {
        let core = &mut *core;
        let mut change = ConfChange::default();
        change.merge_from_bytes(data.as_slice()).expect("a change that this crate encoded");
        // An error means that the change is invalid now (say, it removes the last voter): all nodes
        // refuse it, and the membership stays as it is.
        if let Ok(state) = core.node.apply_conf_change(&change) {
            core.node.store().set_conf_state(state);
        }
        // raft-rs leaves it to its caller to make a removed or demoted leader step down.
        let raft = &mut core.node.raft;
        if raft.state == StateRole::Leader && !raft.promotable() {
            raft.become_follower(raft.term, raft::INVALID_ID);
        }
        core.settle();
        let state = core.node.store().conf_state().write_to_bytes().expect("encodes");
        let split = state.len();
        core.scratch = state;
        core.scratch.extend_from_slice(&change.context);
        *context = Slice::of(&core.scratch[split..]);
        Slice::of(&core.scratch[..split])
    }
}

/// Handles a message from another node. Returns false, and changes nothing, if the message does not
/// parse or is refused.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_step(core: *mut Core, message: Slice) -> bool {
    unsafe {
        let mut m = Message::default();
        if m.merge_from_bytes(message.as_slice()).is_err() {
            return false;
        }
        let core = &mut *core;
        core.replacement.hear(&mut core.node, &m);
        if core.replacement.holds_back(&m) {
            return false;
        }
        let asked = Takeover::asks(&m).then(|| m.clone());
        let done = election::may_stand(&mut core.node, core.configured_to, |node| node.step(m)).is_ok();
        if let Some(request) = asked {
            core.takeover.stepped(&core.node.raft, request);
        }
        core.replacement.look(&mut core.node);
        core.settle();
        done
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_read_index(core: *mut Core, context: Slice) {
    unsafe {
        (*core).node.read_index(context.to_vec());
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_transfer(core: *mut Core, to: u64) {
    unsafe {
        (*core).node.transfer_leader(to);
        (*core).settle();
    }
}

/// For a follower whose content is unusable: requests a snapshot from the leader, if it can within
/// a few heartbeats, and then stores no entries until the snapshot arrives.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_request_snapshot(core: *mut Core) {
    unsafe {
        let core = &mut *core;
        core.replacement.begin(&mut core.node);
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_report_unreachable(core: *mut Core, id: u64) {
    unsafe {
        (*core).node.report_unreachable(id);
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_report_snapshot(core: *mut Core, id: u64, arrived: bool) {
    unsafe {
        let status = if arrived { SnapshotStatus::Finish } else { SnapshotStatus::Failure };
        (*core).node.report_snapshot(id, status);
    }
}

/// Fills `out` with the work to do; false if there is none. The caller must handle the Ready and
/// report it with raft_core_persisted before it takes the next one.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_ready(core: *mut Core, out: *mut ReadyView) -> bool {
    unsafe {
        let core = &mut *core;
        if !core.node.has_ready() {
            core.ready.release();
            core.listed.clear();
            return false;
        }
        let mut ready = core.node.ready();
        let data_from = core.node.store().tail_first();
        if let Some(last) = ready.committed_entries().last() {
            core.node.store().given_out(last.index);
            core.given_out = last.index;
        }
        if !ready.snapshot().is_empty() {
            core.node.store().restore(ready.snapshot().clone());
            core.writing_to = core.node.store().last();
        }
        if !ready.entries().is_empty() {
            core.node.store().append(ready.entries());
            core.writing_to = core.node.store().last();
        }
        if let Some(state) = ready.hs() {
            core.node.store().set_hard_state(state.clone());
        }
        *out = core.ready.fill(&mut ready, data_from, &mut core.node, &mut core.window);
        core.node.advance_append_async(ready);
        true
    }
}

/// Reports that the Ready with this number, and all before it, are durable, and that their
/// committed membership changes were passed to raft_core_apply_change.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_persisted(core: *mut Core, number: u64) {
    unsafe {
        let core = &mut *core;
        core.node.store().persisted(core.writing_to);
        if core.node.raft.state != StateRole::Leader {
            core.node.store().trim_for_follower();
        }
        core.node.on_persist_ready(number);
        core.configured_to = core.given_out;
        let takeover = &mut core.takeover;
        election::may_stand(&mut core.node, core.configured_to, |node| takeover.retry(node));
        core.settle();
    }
}

/// Reports that all committed entries up to `index` are applied.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_applied(core: *mut Core, index: u64) {
    unsafe {
        (*core).node.advance_apply_to(index);
        (*core).settle();
    }
}

/// Sets the snapshot for followers that the log cannot serve.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_set_snapshot(core: *mut Core, snapshot: SnapshotView) {
    unsafe {
        (*core).node.store().set_snapshot(snapshot.to_snapshot());
    }
}

/// Drops the entries up to `index`. Precondition: they are applied and a snapshot covers them.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_compact(core: *mut Core, index: u64) {
    unsafe {
        // Keep entries that raft-rs does not know to be applied: it still needs their terms.
        let core = &mut *core;
        let told = core.node.raft.raft_log.applied;
        core.node.store().compact(index.min(told));
    }
}

/// Whether a follower needs a snapshot that is newer, or names more members, than ours. Resets the
/// flag.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_take_snapshot_wanted(core: *mut Core) -> bool {
    unsafe { (*core).node.store().take_snapshot_wanted() }
}

/// The first entry whose data is in memory.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_tail_first(core: *const Core) -> u64 {
    unsafe { (*core).node.store().tail_first() }
}

/// Entries [low, high), as many as fit `bytes_max`, at least one. Precondition: low < high and
/// all of them are in memory.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_entries(
    core: *mut Core,
    low: u64,
    high: u64,
    bytes_max: u64,
    out: *mut *const EntryView,
) -> usize {
    unsafe {
        let core = &mut *core;
        core.listed = core
            .node
            .store()
            .entries(low, high, bytes_max, raft::GetEntriesContext::empty(false))
            .expect("entries that the log holds");
        core.listed_views.clear();
        core.listed_views.extend(core.listed.iter().map(EntryView::of));
        *out = core.listed_views.as_ptr();
        core.listed_views.len()
    }
}

/// Takes a request for entries that a follower needs and that are only on disk; false if there is
/// none. Read them without blocking this core, and pass them to raft_core_fetched.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_take_fetch(core: *mut Core, out: *mut FetchView) -> bool {
    unsafe {
        let Some(fetch) = (*core).node.store().take_fetch() else { return false };
        *out = fetch;
        true
    }
}

/// Passes in the entries that were read for the fetch `id`.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_fetched(core: *mut Core, id: u64, entries: *const EntryView, count: usize) {
    unsafe {
        let core = &mut *core;
        let entries = std::slice::from_raw_parts(entries, count).iter().map(|entry| entry.to_entry()).collect();
        for asker in core.node.store().fetched(id, entries) {
            core.node.on_entries_fetched(asker);
        }
        core.node.store().forget_fetched();
    }
}

#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_status(core: *const Core) -> StatusView {
    unsafe {
        let raft = &(*core).node.raft;
        StatusView {
            term: raft.term,
            leader: raft.leader_id,
            vote: raft.vote,
            commit: raft.raft_log.committed,
            applied: raft.raft_log.applied,
            first_index: (*core).node.store().first(),
            last_index: raft.raft_log.last_index(),
            last_term: raft.raft_log.last_term(),
            role: match raft.state {
                StateRole::Follower => Role::Follower,
                StateRole::PreCandidate => Role::PreCandidate,
                StateRole::Candidate => Role::Candidate,
                StateRole::Leader => Role::Leader,
            },
            transferring: raft.lead_transferee.is_some(),
        }
    }
}

/// The term of the entry at `index`; 0 if the log does not hold it.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_term(core: *const Core, index: u64) -> u64 {
    unsafe {
        let raft = &(*core).node.raft;
        raft.raft_log.term(index).unwrap_or(0)
    }
}

/// The last index at which a peer's log is known to match this leader's; 0 for an unknown peer.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raft_core_matched(core: *const Core, id: u64) -> u64 {
    unsafe { (*core).node.raft.prs().get(id).map_or(0, |progress| progress.matched) }
}
