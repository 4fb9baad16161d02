use super::*;
use raft::{Error, GetEntriesContext, StorageError};

const PLENTY: u64 = 1 << 20;

fn read(log: &LogTail, low: u64, high: u64) -> Vec<(u64, usize)> {
    let entries = log.entries(low, high, PLENTY, GetEntriesContext::empty(false)).expect("entries");
    entries.iter().map(|entry| (entry.index, entry.data.len())).collect()
}

/// A log with a tail of about `bytes`, and entries 2 to 10 that are on disk.
fn log_with_tail(bytes: u64) -> LogTail {
    log_of(&[1, 2], bytes)
}

fn log_of(voters: &[u64], bytes: u64) -> LogTail {
    let log = LogTail::new(bytes, log(voters, &[], &[]).snapshot(1, 1).expect("the snapshot"));
    let entries: Vec<Entry> = (2..11).map(|index| entry(index, 1)).collect();
    log.append(&entries);
    log.given_out(10);
    log.persisted(10);
    log
}

#[test]
fn every_entry_keeps_its_term() {
    let log = log(&[1], &[], &[entry(2, 1), entry(3, 2), entry(4, 4)]);
    let terms: Vec<u64> = (1..5).map(|index| log.term(index).expect("a term")).collect();
    assert_eq!(terms, [1, 1, 2, 4]);
    assert!(matches!(log.term(5), Err(Error::Store(StorageError::Unavailable))));
}

#[test]
fn new_entries_replace_all_from_their_index_on() {
    let log = log(&[1], &[], &[entry(2, 1), change(3, 1), entry(4, 1)]);
    assert_eq!(log.unchanged_after(1), 2);
    log.append(&[entry(3, 2)]);
    assert_eq!(log.last(), 3);
    assert_eq!(log.term(3).expect("a term"), 2);
    assert_eq!(log.unchanged_after(1), 3);
}

#[test]
fn only_the_newest_entries_keep_their_data() {
    let log = log_with_tail(300);
    assert_eq!(log.tail_first(), 9);
    assert_eq!(read(&log, 9, 11), [(9, 10), (10, 10)]);
    assert_eq!(read(&log, 7, 11), [(7, 0), (8, 0)]);
}

#[test]
fn a_node_on_its_own_keeps_no_data() {
    let log = log_of(&[1], 300);
    assert_eq!(log.tail_first(), 11);
    assert_eq!(read(&log, 9, 11), [(9, 0), (10, 0)]);
    assert_eq!(log.term(10).expect("a term"), 1);
}

#[test]
fn entries_that_are_not_on_disk_yet_stay_in_memory() {
    let log = LogTail::new(300, log(&[1], &[], &[]).snapshot(1, 1).expect("the snapshot"));
    let entries: Vec<Entry> = (2..11).map(|index| entry(index, 1)).collect();
    log.append(&entries);
    log.given_out(10);
    log.persisted(3);
    assert_eq!(log.tail_first(), 4);
}

#[test]
fn old_entries_for_a_follower_are_fetched() {
    let log = log_with_tail(300);
    let asked = log.entries(2, 11, PLENTY, GetEntriesContext::empty(true));
    assert!(matches!(asked, Err(Error::Store(StorageError::LogTemporarilyUnavailable))));
    let fetch = log.take_fetch().expect("a request");
    assert_eq!((fetch.low, fetch.high), (2, 9));
    assert!(log.take_fetch().is_none());
    assert_eq!(log.fetched(fetch.id, vec![entry(2, 1)]).len(), 1);
    let got = log.entries(2, 11, PLENTY, GetEntriesContext::empty(true)).expect("entries");
    assert_eq!(got.len(), 1);
    log.forget_fetched();
    assert!(log.entries(2, 11, PLENTY, GetEntriesContext::empty(true)).is_err());
}

#[test]
fn a_change_of_the_log_cancels_what_is_fetched() {
    let log = log_with_tail(300);
    let _ = log.entries(2, 11, PLENTY, GetEntriesContext::empty(true));
    let fetch = log.take_fetch().expect("a request");
    log.append(&[entry(10, 2)]);
    assert!(log.fetched(fetch.id, vec![entry(2, 1)]).is_empty());
}

#[test]
fn the_log_is_compacted_up_to_the_snapshot_at_most() {
    let log = log_with_tail(PLENTY);
    log.compact(5);
    assert_eq!(log.first(), 2);
    let mut snapshot = log.snapshot(1, 1).expect("the snapshot");
    snapshot.mut_metadata().index = 6;
    log.set_snapshot(snapshot);
    log.compact(5);
    assert_eq!(log.first(), 6);
    assert!(matches!(
        log.entries(5, 7, None, GetEntriesContext::empty(false)),
        Err(Error::Store(StorageError::Compacted))
    ));
}
