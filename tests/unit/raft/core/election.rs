use super::*;
use crate::election::{ElectionTimeout, Lease, Takeover, forget_leader, may_stand};
use raft::INVALID_ID;

fn timeouts(seed: u64) -> Vec<usize> {
    let mut node = node(log(&[1, 2, 3], &[], &[]), 1, 1);
    let mut timeout = ElectionTimeout::new(seed, ELECTION_TICKS, 2 * ELECTION_TICKS);
    (2..10)
        .map(|term| {
            node.raft.become_follower(term, 2);
            timeout.settle(&mut node.raft);
            node.raft.randomized_election_timeout()
        })
        .collect()
}

#[test]
fn a_seed_determines_the_election_timeouts() {
    assert_eq!(timeouts(1), timeouts(1));
    assert_ne!(timeouts(1), timeouts(2));
    assert!(timeouts(3).iter().all(|ticks| (10..20).contains(ticks)));
}

#[test]
fn the_timeout_stays_until_the_timer_is_reset() {
    let mut node = node(log(&[1, 2, 3], &[], &[]), 1, 1);
    let mut timeout = ElectionTimeout::new(1, ELECTION_TICKS, ELECTION_TICKS);
    timeout.settle(&mut node.raft);
    let first = node.raft.randomized_election_timeout();
    for _ in 1..first {
        node.tick();
        timeout.settle(&mut node.raft);
        assert_eq!(node.raft.randomized_election_timeout(), first);
    }
}

#[test]
fn a_leader_without_a_majority_steps_down_after_its_lease() {
    for lease_ticks in [2, 5, ELECTION_TICKS] {
        let mut node = node(log(&[1, 2, 3], &[], &[]), 1, 1);
        lead(&mut node);
        let lease = Lease::new(ELECTION_TICKS, lease_ticks);
        let mut ticks = 0;
        while node.raft.state == StateRole::Leader {
            node.tick();
            lease.look(&mut node.raft);
            ticks += 1;
        }
        // The first check counts the votes that made it the leader.
        assert!(ticks <= 2 * lease_ticks, "{ticks} ticks with a lease of {lease_ticks}");
    }
}

#[test]
fn a_long_log_without_changes_of_members_allows_an_election() {
    let entries: Vec<Entry> = (2..100).map(|index| entry(index, 1)).collect();
    let mut node = node(log(&[1], &[], &entries), 1, 99);
    may_stand(&mut node, 0, |node| node.campaign()).expect("an election");
    assert_eq!(node.raft.state, StateRole::Leader);
    assert_eq!(node.raft.raft_log.applied, 1);
}

#[test]
fn an_election_waits_for_the_configuration_but_not_for_the_state_machine() {
    let mut node = node(log(&[1], &[], &[entry(2, 1), change(3, 1), change(4, 1)]), 1, 4);
    may_stand(&mut node, 3, |node| node.campaign()).expect("no error");
    assert_eq!(node.raft.state, StateRole::Follower);
    may_stand(&mut node, 4, |node| node.campaign()).expect("an election");
    assert_eq!(node.raft.state, StateRole::Leader);
    assert_eq!(node.raft.raft_log.applied, 1);
}

#[test]
fn a_request_to_take_over_waits_until_a_change_of_members_is_applied() {
    let mut node = node(log(&[1, 2], &[], &[change(2, 1)]), 1, 2);
    follow(&mut node, 2);
    let mut takeover = Takeover::new(ELECTION_TICKS);
    let request = message(MessageType::MsgTimeoutNow, 2, 2);
    assert!(Takeover::asks(&request));
    let _ = node.step(request.clone());
    takeover.stepped(&node.raft, request);
    assert_eq!(node.raft.state, StateRole::Follower);
    takeover.retry(&mut node);
    assert_eq!(node.raft.state, StateRole::Follower);
    node.advance_apply_to(2);
    takeover.retry(&mut node);
    assert_eq!(node.raft.state, StateRole::Candidate);
}

#[test]
fn a_request_to_take_over_expires() {
    let mut node = node(log(&[1, 2], &[], &[change(2, 1)]), 1, 2);
    follow(&mut node, 2);
    let mut takeover = Takeover::new(ELECTION_TICKS);
    takeover.stepped(&node.raft, message(MessageType::MsgTimeoutNow, 2, 2));
    for _ in 0..ELECTION_TICKS {
        takeover.tick();
    }
    node.advance_apply_to(2);
    takeover.retry(&mut node);
    assert_eq!(node.raft.state, StateRole::Follower);
}

#[test]
fn a_learner_forgets_a_silent_leader() {
    let mut node = node(log(&[2], &[1], &[]), 1, 1);
    follow(&mut node, 2);
    let timeout = node.raft.randomized_election_timeout();
    for _ in 1..timeout {
        node.tick();
        forget_leader(&mut node.raft);
        assert_eq!(node.raft.leader_id, 2);
    }
    node.tick();
    forget_leader(&mut node.raft);
    assert_eq!(node.raft.leader_id, INVALID_ID);
}
