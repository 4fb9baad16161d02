use super::*;
use crate::window::Window;

const MESSAGES_MAX: usize = 100;

fn leader() -> RawNode<LogTail> {
    let mut node = node(log(&[1, 2], &[], &[]), 1, 1);
    lead(&mut node);
    node.raft.mut_prs().get_mut(2).expect("a member").become_replicate();
    node
}

fn append(last: u64) -> Message {
    let mut message = message(MessageType::MsgAppend, 1, 2);
    message.to = 2;
    message.mut_entries().push(entry(last, 2));
    message
}

fn is_full(node: &mut RawNode<LogTail>) -> bool {
    node.raft.mut_prs().get_mut(2).expect("a member").ins.full()
}

/// Sends a message as raft-rs does.
fn send(node: &mut RawNode<LogTail>, window: &mut Window, last: u64, bytes: u64) {
    node.raft.mut_prs().get_mut(2).expect("a member").ins.add(last);
    window.sent(&append(last), bytes);
    window.settle(&mut node.raft);
}

fn acknowledge(node: &mut RawNode<LogTail>, window: &mut Window, last: u64) {
    let progress = node.raft.mut_prs().get_mut(2).expect("a member");
    progress.maybe_update(last);
    progress.ins.free_to(last);
    window.settle(&mut node.raft);
}

#[test]
fn bytes_in_flight_are_limited() {
    let mut node = leader();
    let mut window = Window::new(1000, MESSAGES_MAX);
    send(&mut node, &mut window, 2, 999);
    assert!(!is_full(&mut node));
    send(&mut node, &mut window, 3, 1);
    assert!(is_full(&mut node));
    acknowledge(&mut node, &mut window, 2);
    assert!(!is_full(&mut node));
}

#[test]
fn one_message_is_always_allowed() {
    let mut node = leader();
    let mut window = Window::new(1000, MESSAGES_MAX);
    send(&mut node, &mut window, 2, 1_000_000);
    assert!(is_full(&mut node));
    acknowledge(&mut node, &mut window, 2);
    assert!(!is_full(&mut node));
}

#[test]
fn what_was_sent_to_a_follower_that_is_probed_does_not_count() {
    let mut node = leader();
    let mut window = Window::new(1000, MESSAGES_MAX);
    send(&mut node, &mut window, 2, 1000);
    node.raft.mut_prs().get_mut(2).expect("a member").become_probe();
    window.settle(&mut node.raft);
    node.raft.mut_prs().get_mut(2).expect("a member").become_replicate();
    send(&mut node, &mut window, 3, 999);
    assert!(!is_full(&mut node));
}
