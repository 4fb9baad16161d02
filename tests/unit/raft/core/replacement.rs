use super::*;
use crate::replacement::Replacement;
use raft::INVALID_INDEX;

fn append(term: u64) -> Message {
    let mut message = message(MessageType::MsgAppend, 2, term);
    message.mut_entries().push(entry(3, term));
    message
}

#[test]
fn a_follower_whose_entries_are_committed_asks_at_once() {
    let mut node = node(log(&[1, 2], &[], &[entry(2, 1)]), 1, 2);
    follow(&mut node, 1);
    let mut replacement = Replacement::new(1);
    replacement.begin(&mut node);
    assert_ne!(node.raft.pending_request_snapshot, INVALID_INDEX);
    assert!(!replacement.holds_back(&append(1)));
}

#[test]
fn others_accept_no_entries_until_theirs_are_committed() {
    let mut node = node(log(&[1, 2], &[], &[entry(2, 1)]), 1, 1);
    follow(&mut node, 1);
    let mut replacement = Replacement::new(1);
    replacement.begin(&mut node);
    assert_eq!(node.raft.pending_request_snapshot, INVALID_INDEX);
    assert!(replacement.holds_back(&append(1)));
    assert!(!replacement.holds_back(&message(MessageType::MsgHeartbeat, 2, 1)));
    let mut heartbeat = message(MessageType::MsgHeartbeat, 2, 1);
    heartbeat.commit = 2;
    node.step(heartbeat).expect("a heartbeat");
    replacement.look(&mut node);
    assert_ne!(node.raft.pending_request_snapshot, INVALID_INDEX);
    assert!(!replacement.holds_back(&append(1)));
}

#[test]
fn they_give_up_after_a_few_heartbeats() {
    let mut node = node(log(&[1, 2], &[], &[entry(2, 1)]), 1, 1);
    follow(&mut node, 1);
    let mut replacement = Replacement::new(2);
    replacement.begin(&mut node);
    for _ in 0..8 {
        assert!(replacement.holds_back(&append(1)));
        replacement.tick();
    }
    assert!(!replacement.holds_back(&append(1)));
}

#[test]
fn the_request_ends_with_the_leaders_term() {
    let mut node = node(log(&[1, 2, 3], &[], &[]), 1, 1);
    follow(&mut node, 1);
    let mut replacement = Replacement::new(1);
    replacement.begin(&mut node);
    replacement.hear(&mut node, &message(MessageType::MsgHeartbeat, 2, 1));
    assert_ne!(node.raft.pending_request_snapshot, INVALID_INDEX);
    replacement.hear(&mut node, &message(MessageType::MsgHeartbeat, 3, 2));
    assert_eq!(node.raft.pending_request_snapshot, INVALID_INDEX);
}
