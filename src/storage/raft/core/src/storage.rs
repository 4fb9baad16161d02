//! The log as raft-rs sees it: the terms of all its entries, and the data of the newest ones. This
//! bounds memory, however far a follower is behind.
//!
//! Older data is on disk, and reading it here would delay heartbeats and all writes. If a slow
//! follower needs it, the driver takes a request with `take_fetch()`, and returns the entries with
//! `fetched()`. Committed entries that this node applies come without their data; the driver reads
//! that itself.

use crate::abi::FetchView;
use protobuf::Message as _;
use raft::prelude::*;
use raft::{Error, GetEntriesContext, RaftState, Result, Storage, StorageError};
use std::cell::{RefCell, RefMut};
use std::collections::VecDeque;

/// Memory for an entry in the tail, besides its data.
const ENTRY_OVERHEAD_BYTES: u64 = 128;
/// A follower sends no entries, and needs its tail only until it has applied them.
const FOLLOWER_TAIL_BYTES_MAX: u64 = 1 << 20;
/// Maximum number of entries without data in one batch.
const BARE_ENTRIES_MAX: u64 = 8192;
/// raft-rs repeats a request with each heartbeat response, until it has sent the entries.
const ASKERS_MAX: usize = 64;

fn tail_cost(entry: &Entry) -> u64 {
    entry.data.len() as u64 + ENTRY_OVERHEAD_BYTES
}

/// The entries from `first` up to the next run have `term`.
struct TermRun {
    first: u64,
    term: u64,
}

/// A request for entries [low, high) that followers need: as many as fit `bytes_max`, at least one.
struct Fetch {
    id: u64,
    low: u64,
    high: u64,
    bytes_max: u64,
    askers: Vec<GetEntriesContext>,
    is_taken: bool,
}

struct Inner {
    hard_state: HardState,
    conf_state: ConfState,
    /// Index and term of the last entry that was compacted away.
    before: (u64, u64),
    last: u64,
    runs: VecDeque<TermRun>,
    /// The membership changes.
    changes: VecDeque<Entry>,
    /// The newest entries, always up to `last`.
    tail: VecDeque<Entry>,
    tail_bytes: u64,
    /// Entries up to here can be read back from disk.
    persisted: u64,
    /// raft-rs does not need the data of entries up to here again: it has already subtracted their
    /// size from the uncommitted bytes.
    given_out: u64,
    fetches: Vec<Fetch>,
    fetch_ids: u64,
    /// Fetched entries, while raft-rs repeats its requests for them.
    fetched: Vec<Entry>,
    snapshot: Snapshot,
    snapshot_wanted: bool,
}

/// Interior mutability because raft-rs reads its storage through a shared reference while its
/// owner changes it between calls; all on one thread.
pub struct LogTail {
    tail_bytes_max: u64,
    inner: RefCell<Inner>,
}

impl Inner {
    fn tail_first(&self) -> u64 {
        self.last + 1 - self.tail.len() as u64
    }

    fn push(&mut self, entry: &Entry) {
        assert_eq!(entry.index, self.last + 1, "a gap in the log");
        if self.runs.back().is_none_or(|run| run.term != entry.term) {
            self.runs.push_back(TermRun { first: entry.index, term: entry.term });
        }
        if entry.get_entry_type() != EntryType::EntryNormal {
            self.changes.push_back(entry.clone());
        }
        self.tail_bytes += tail_cost(entry);
        self.tail.push_back(entry.clone());
        self.last = entry.index;
    }

    /// Removes the entries from `from` on.
    fn truncate(&mut self, from: u64) {
        assert!(from > self.before.0, "the log before its first entry is committed");
        while self.last >= from {
            if let Some(entry) = self.tail.pop_back() {
                self.tail_bytes -= tail_cost(&entry);
            }
            self.last -= 1;
        }
        while self.runs.back().is_some_and(|run| run.first >= from) {
            self.runs.pop_back();
        }
        while self.changes.back().is_some_and(|change| change.index >= from) {
            self.changes.pop_back();
        }
        self.persisted = self.persisted.min(self.last);
        // The entries being read may be gone.
        self.fetches.clear();
    }

    fn trim(&mut self, bytes_max: u64) {
        // Other members need the newest entries soon. A node on its own needs none of them again.
        let members = self.conf_state.voters.len() + self.conf_state.learners.len();
        let bytes_max = if members > 1 { bytes_max } else { 0 };
        while self.tail_bytes > bytes_max && self.tail_first() <= self.persisted.min(self.given_out) {
            let entry = self.tail.pop_front().expect("bytes belong to entries");
            self.tail_bytes -= tail_cost(&entry);
        }
    }

    fn term(&self, index: u64) -> Option<u64> {
        if index == self.before.0 {
            return Some(self.before.1);
        }
        if index < self.before.0 || index > self.last {
            return None;
        }
        let after = self.runs.partition_point(|run| run.first <= index);
        Some(self.runs[after - 1].term)
    }

    /// Makes `index` the last compacted entry.
    fn start_after(&mut self, index: u64, term: u64) {
        while self.tail_first() <= index && !self.tail.is_empty() {
            let entry = self.tail.pop_front().expect("not empty");
            self.tail_bytes -= tail_cost(&entry);
        }
        while self.changes.front().is_some_and(|change| change.index <= index) {
            self.changes.pop_front();
        }
        while self.runs.len() > 1 && self.runs[1].first <= index + 1 {
            self.runs.pop_front();
        }
        if let Some(run) = self.runs.front_mut() {
            run.first = run.first.max(index + 1);
        }
        self.before = (index, term);
        self.fetches.retain(|fetch| fetch.is_taken || fetch.low > index);
        if self.last <= index {
            self.last = index;
            self.runs.clear();
        }
    }
}

impl LogTail {
    pub fn new(tail_bytes_max: u64, snapshot: Snapshot) -> Self {
        let (index, term) = (snapshot.get_metadata().index, snapshot.get_metadata().term);
        LogTail {
            tail_bytes_max,
            inner: RefCell::new(Inner {
                hard_state: HardState::default(),
                conf_state: snapshot.get_metadata().get_conf_state().clone(),
                before: (index, term),
                last: index,
                runs: VecDeque::new(),
                changes: VecDeque::new(),
                tail: VecDeque::new(),
                tail_bytes: 0,
                persisted: index,
                given_out: index,
                fetches: vec![],
                fetch_ids: 0,
                fetched: vec![],
                snapshot,
                snapshot_wanted: false,
            }),
        }
    }

    fn inner(&self) -> RefMut<'_, Inner> {
        self.inner.borrow_mut()
    }

    /// raft-rs needs a commit index and a term that fit the log. A snapshot may be newer than the
    /// last hard state on disk, and a hard state newer than the log that survived.
    pub fn set_initial_hard_state(&self, mut state: HardState) {
        let mut inner = self.inner();
        let (index, term) = (inner.snapshot.get_metadata().index, inner.snapshot.get_metadata().term);
        state.commit = state.commit.clamp(index, inner.last);
        if state.term < term {
            // A vote is valid only in its term.
            state.term = term;
            state.vote = 0;
        }
        inner.hard_state = state;
    }

    /// Adds an entry of the node's log, in order of index, before the core starts. Entries up to
    /// the snapshot serve members that are behind; of the first one, only index and term are kept.
    pub fn load(&self, entry: Entry) {
        let mut inner = self.inner();
        let snapshot_index = inner.snapshot.get_metadata().index;
        let follows = entry.index > inner.before.0 && entry.index <= inner.last + 1;
        if entry.index <= snapshot_index && !follows {
            inner.tail.clear();
            inner.tail_bytes = 0;
            inner.runs.clear();
            inner.changes.clear();
            inner.before = (entry.index, entry.term);
            inner.last = entry.index;
            inner.persisted = entry.index;
            return;
        }
        drop(inner);
        if !follows {
            // There is a gap, in a part that this node itself no longer needs.
            self.clear();
        }
        self.append(&[entry]);
        self.given_out(self.last());
        self.persisted(self.last());
    }

    /// Drops the loaded entries if they do not reach the snapshot.
    pub fn end_load(&self) {
        let snapshot_index = self.inner().snapshot.get_metadata().index;
        if self.last() < snapshot_index {
            self.clear();
        }
    }

    /// Drops all entries.
    pub fn clear(&self) {
        let snapshot = self.inner().snapshot.clone();
        self.restore(snapshot);
    }

    /// Appends `entries`. They replace all existing entries from their first index on.
    pub fn append(&self, entries: &[Entry]) {
        let mut inner = self.inner();
        if let Some(first) = entries.first()
            && first.index <= inner.last
        {
            inner.truncate(first.index);
        }
        for entry in entries {
            inner.push(entry);
        }
    }

    pub fn persisted(&self, index: u64) {
        let mut inner = self.inner();
        inner.persisted = index.min(inner.last);
        inner.trim(self.tail_bytes_max);
    }

    /// Makes the tail as short as that of a follower.
    pub fn trim_for_follower(&self) {
        self.inner().trim(self.tail_bytes_max.min(FOLLOWER_TAIL_BYTES_MAX));
    }

    pub fn given_out(&self, index: u64) {
        let mut inner = self.inner();
        inner.given_out = inner.given_out.max(index);
    }

    pub fn restore(&self, snapshot: Snapshot) {
        let mut inner = self.inner();
        let (index, term) = (snapshot.get_metadata().index, snapshot.get_metadata().term);
        inner.tail.clear();
        inner.tail_bytes = 0;
        inner.runs.clear();
        inner.changes.clear();
        inner.before = (index, term);
        inner.last = index;
        inner.persisted = index;
        inner.given_out = index;
        inner.fetches.clear();
        inner.conf_state = snapshot.get_metadata().get_conf_state().clone();
        inner.snapshot = snapshot;
    }

    pub fn compact(&self, index: u64) {
        let mut inner = self.inner();
        // A follower needs the log after the snapshot: never leave a gap between the two.
        let index = index.min(inner.snapshot.get_metadata().index);
        if index > inner.before.0 {
            let term = inner.term(index).expect("compacted within the log");
            inner.start_after(index, term);
        }
    }

    pub fn set_snapshot(&self, snapshot: Snapshot) {
        self.inner().snapshot = snapshot;
    }

    pub fn take_snapshot_wanted(&self) -> bool {
        std::mem::take(&mut self.inner().snapshot_wanted)
    }

    pub fn set_hard_state(&self, state: HardState) {
        self.inner().hard_state = state;
    }

    pub fn set_conf_state(&self, state: ConfState) {
        self.inner().conf_state = state;
    }

    pub fn conf_state(&self) -> ConfState {
        self.inner().conf_state.clone()
    }

    pub fn first(&self) -> u64 {
        self.inner().before.0 + 1
    }

    pub fn last(&self) -> u64 {
        self.inner().last
    }

    /// The last index up to which no entry after `index` is a membership change.
    pub fn unchanged_after(&self, index: u64) -> u64 {
        let inner = self.inner();
        let next = inner.changes.partition_point(|change| change.index <= index);
        inner.changes.get(next).map_or(inner.last, |change| change.index - 1)
    }

    /// The first entry whose data is in memory, as is the data of all later ones.
    pub fn tail_first(&self) -> u64 {
        self.inner().tail_first()
    }

    /// Takes the next request for entries on disk.
    pub fn take_fetch(&self) -> Option<FetchView> {
        let mut inner = self.inner();
        let next = inner.fetches.iter_mut().find(|fetch| !fetch.is_taken)?;
        next.is_taken = true;
        Some(FetchView { id: next.id, low: next.low, high: next.high, bytes_max: next.bytes_max })
    }

    /// Passes in the entries that were read. Returns the requests that raft-rs must repeat now:
    /// none if the log has changed.
    pub fn fetched(&self, id: u64, entries: Vec<Entry>) -> Vec<GetEntriesContext> {
        let mut inner = self.inner();
        let Some(at) = inner.fetches.iter().position(|fetch| fetch.id == id) else { return vec![] };
        inner.fetched = entries;
        inner.fetches.swap_remove(at).askers
    }

    /// Call this after raft-rs has repeated them.
    pub fn forget_fetched(&self) {
        self.inner().fetched.clear();
    }
}

impl Inner {
    fn bare(&self, index: u64) -> Entry {
        let mut entry = Entry::default();
        entry.index = index;
        entry.term = self.term(index).expect("an entry of the log");
        entry
    }

    /// Entries [low, high) for raft-rs's search for membership changes, which looks only at their
    /// kind. Only the changes if there are any, else all entries.
    fn kinds(&self, low: u64, high: u64) -> Vec<Entry> {
        let changes = self.changes.iter().filter(|change| (low..high).contains(&change.index));
        let found: Vec<Entry> = changes.cloned().collect();
        if found.is_empty() {
            return (low..high).map(|index| self.bare(index)).collect();
        }
        found
    }

    /// Entries [low, high), with data only for membership changes.
    fn without_data(&self, low: u64, high: u64) -> Vec<Entry> {
        let mut entries: Vec<Entry> = (low..high).map(|index| self.bare(index)).collect();
        for change in self.changes.iter().filter(|change| (low..high).contains(&change.index)) {
            entries[(change.index - low) as usize] = change.clone();
        }
        entries
    }

    /// Entries [low, high) of the tail, as many as fit `bytes_max`, at least one.
    fn from_tail(&self, low: u64, high: u64, bytes_max: u64) -> Vec<Entry> {
        let first = self.tail_first();
        let mut bytes = 0;
        let mut entries: Vec<Entry> = vec![];
        for entry in self.tail.range((low - first) as usize..(high - first) as usize) {
            bytes += u64::from(entry.compute_size());
            if bytes > bytes_max && !entries.is_empty() {
                break;
            }
            entries.push(entry.clone());
        }
        entries
    }

    fn fetch(&mut self, low: u64, high: u64, bytes_max: u64, asker: GetEntriesContext) {
        match self.fetches.iter_mut().find(|fetch| fetch.low == low) {
            Some(fetch) if fetch.askers.len() < ASKERS_MAX => fetch.askers.push(asker),
            Some(_) => {}
            None => {
                self.fetch_ids += 1;
                let id = self.fetch_ids;
                self.fetches.push(Fetch { id, low, high, bytes_max, askers: vec![asker], is_taken: false });
            }
        }
    }
}

impl Storage for LogTail {
    fn initial_state(&self) -> Result<RaftState> {
        let inner = self.inner();
        Ok(RaftState::new(inner.hard_state.clone(), inner.conf_state.clone()))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        bytes_max: impl Into<Option<u64>>,
        context: GetEntriesContext,
    ) -> Result<Vec<Entry>> {
        let mut inner = self.inner();
        if low <= inner.before.0 {
            return Err(Error::Store(StorageError::Compacted));
        }
        assert!(high <= inner.last + 1, "entries beyond the log's end");
        let first = inner.tail_first();
        match bytes_max.into() {
            None => Ok(inner.kinds(low, high)),
            Some(bytes_max) if low >= first => Ok(inner.from_tail(low, high, bytes_max)),
            // This node applies them.
            Some(_) if !context.can_async() => Ok(inner.without_data(low, high.min(first).min(low + BARE_ENTRIES_MAX))),
            Some(_) if inner.fetched.first().is_some_and(|entry| entry.index == low) => Ok(inner.fetched.clone()),
            Some(bytes_max) => {
                inner.fetch(low, high.min(first), bytes_max, context);
                Err(Error::Store(StorageError::LogTemporarilyUnavailable))
            }
        }
    }

    fn term(&self, index: u64) -> Result<u64> {
        let inner = self.inner();
        let metadata = inner.snapshot.get_metadata();
        if metadata.index == index && index > 0 {
            return Ok(metadata.term);
        }
        if index < inner.before.0 {
            return Err(Error::Store(StorageError::Compacted));
        }
        inner.term(index).ok_or(Error::Store(StorageError::Unavailable))
    }

    fn first_index(&self) -> Result<u64> {
        Ok(self.first())
    }

    fn last_index(&self) -> Result<u64> {
        Ok(self.last())
    }

    fn snapshot(&self, request_index: u64, to: u64) -> Result<Snapshot> {
        let mut inner = self.inner();
        let metadata = inner.snapshot.get_metadata();
        let members = metadata.get_conf_state();
        // A follower ignores a snapshot that does not name it as a member, so one that has joined
        // since needs a newer snapshot.
        let named = members.voters.contains(&to) || members.learners.contains(&to);
        if named && metadata.index >= request_index && metadata.index > 0 {
            return Ok(inner.snapshot.clone());
        }
        inner.snapshot_wanted = true;
        Err(Error::Store(StorageError::SnapshotTemporarilyUnavailable))
    }
}
