"""Immediate transactions queue for the write lock, through all nodes and protocols."""

import json
from concurrent.futures import ThreadPoolExecutor

from conftest import start_trio

from node import eventually
from protocols.hrana_socket import HranaSocket
from protocols.streams import Transaction, open_transactions
from queues import in_background

COUNTER = ["CREATE TABLE counter(n)", "INSERT INTO counter VALUES(0)"]
READ, WRITE = "SELECT n FROM counter", "UPDATE counter SET n = ?"


def add_by_api(node):
    transaction = Transaction(node, READ, flags=["immediate"])
    reply = transaction.commit([WRITE, transaction.begun.results[0]["values"][0][0] + 1])
    assert reply.status == 200, reply.text


def add_by_socket(node):
    socket = HranaSocket(node).start()
    socket.rows("BEGIN IMMEDIATE")
    socket.rows(WRITE, socket.rows(READ)[0][0] + 1)
    socket.rows("COMMIT")
    socket.disconnect()


def waits(node):
    return node.client.status("transactions")["waits"]


def test_writers_on_all_nodes_need_no_retries(make_member):
    cluster = start_trio(make_member)
    cluster[0].client.must(*COUNTER)
    with ThreadPoolExecutor(24) as pool:
        list(pool.map(lambda i: (add_by_api, add_by_socket)[i % 2](cluster[i % 3]), range(120)))
    assert cluster[0].client.value(READ) == 120


def test_single_statements_of_libsql_clients_make_no_commit_fail(make_member):
    nodes = start_trio(make_member)
    nodes[0].client.must(*COUNTER)

    def add_alone(node):
        socket = HranaSocket(node).start()
        socket.rows("UPDATE counter SET n = n + 1")
        socket.disconnect()

    with ThreadPoolExecutor(6) as pool:
        adds = (add_by_socket, add_alone) * 20
        for each in [pool.submit(add, node) for add in adds for node in nodes]:
            each.result()
    assert nodes[0].client.value(READ) == 120


def test_waiters_of_a_killed_follower_do_not_take_the_lock_in_turn(make_member):
    leader, follower, _ = start_trio(make_member, "-transaction-idle", "1m")
    leader.client.must(*COUNTER)
    Transaction(follower, READ, flags=["immediate"])
    body = json.dumps([READ])
    # With 5 s for each of them, the last writer would wait in vain.
    waiters = [follower.connect() for _ in range(8)]
    for each in waiters:
        each.sendall("POST /db/transaction?immediate HTTP/1.1\r\nHost: a\r\n"
                     f"Content-Length: {len(body)}\r\n\r\n{body}".encode())
    eventually(lambda: waits(leader) == 8)
    follower.kill()
    add_by_api(leader)
    assert open_transactions(leader) == 1


def test_stop_answers_the_waiters(node):
    node.client.must(*COUNTER)
    Transaction(node, READ, flags=["immediate"])
    thread, replies = in_background(lambda: node.new_client().send("POST", "/db/transaction?immediate"))
    eventually(lambda: waits(node) == 1)
    assert node.stop() == 0
    thread.join()
    assert replies[0].status == 503
