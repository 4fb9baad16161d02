import json
import signal
import tempfile
from pathlib import Path

import pytest

import sqlite_library  # noqa: F401  (before sqlite3)
import sqlite3
from browser import CHOSEN_BROWSER
from console import SHOP, database
from disk import Ballast, HangingDisk, mount_small, unmount
from fakes.name_service import NameService
from guards import basic, user
from members import CALM, FAST, STEADY, TABLE, Member, Nodes
from node import Node, eventually
from pause import PAUSE_SOURCE, Pause
from queues import BATCHES, INSERT, LOG, MEMORY_ONLY, Stuck
from shared_library import compile_library
from shell import NAMES, Script
from storages import S3, Backups

# A script that starts the tests in the background makes them ignore SIGINT, and the programs under
# test would inherit that.
signal.signal(signal.SIGINT, signal.default_int_handler)

# `scripts/test` leaves out tests that start a cluster, mount a disk, or need a browser, etcd or Go,
# unless they have the mark `quick`.
# Tests that take more than a second of CPU time have the mark `slow` themselves.
SLOW_FIXTURES = {"make_member", "browser", "small_disk", "small_disks", "hanging_disk", "names",
                 "backups", "s3"}
SLOW_FILES = {"test_discovery.py", "test_otlp.py"}
# Its scenarios for clusters.
QUICK_FILES = {"test_cluster.py"}


def pytest_configure(config):
    config.addinivalue_line("markers", "slow: runs with `scripts/test all`, but not with `scripts/test`")
    config.addinivalue_line("markers", "quick: runs with `scripts/test`, whatever its fixtures and its file")
    config.addinivalue_line("markers", "heavy: a slow test that CI runs only if its own file has changed")
    config.addinivalue_line("markers", "needs_idle_machine: a slow test that only the whole slow tier runs")
    config.addinivalue_line("markers", "fast_elections: the test waits for one, so its members get FAST")
    config.addinivalue_line("markers", "no_elections: the test freezes the leader, so its members get STEADY")


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(items):
    for item in items:
        is_slow = item.path.name in SLOW_FILES or SLOW_FIXTURES & set(item.fixturenames)
        if is_slow and item.path.name not in QUICK_FILES and not item.get_closest_marker("quick"):
            item.add_marker("slow")


def empty_database():
    """Its file. SQLite writes none before there is something to write."""
    database = sqlite3.connect(":memory:")
    database.executescript("CREATE TABLE t(a); DROP TABLE t; VACUUM")
    return database.serialize()


EMPTY_DATABASE = empty_database()


@pytest.fixture
def home():
    """A directory that is gone after the test."""
    with tempfile.TemporaryDirectory(prefix="rqlited-") as path:
        yield Path(path)


@pytest.fixture
def make_node(home):
    """Makes nodes, not started. What still runs at the end of the test is killed."""
    made = []

    def make(*flags, directory=None):
        made.append(Node(directory or home / f"node{len(made) + 1}", *flags))
        return made[-1]

    yield make
    for node in made:
        node.kill()
        print(node.whole_log())  # shown if the test failed


@pytest.fixture
def start_node(make_node):
    def start(*flags, **options):
        node = make_node(*flags, **options)
        node.start()
        return node

    return start


@pytest.fixture
def node(start_node):
    """A node as most people run it, with an empty database."""
    return start_node()


@pytest.fixture
def backups(home):
    return Backups(home)


@pytest.fixture
def s3(home):
    server = S3(home)
    yield server
    server.stop()


@pytest.fixture(scope="module")
def shared(request):
    """One node for all tests of a file, which leave nothing in it that another would notice. The file
    may define SHARED_FLAGS."""
    with tempfile.TemporaryDirectory(prefix="rqlited-") as path:
        node = Node(Path(path) / "shared", *getattr(request.module, "SHARED_FLAGS", ()))
        node.start()
        yield node
        node.kill()


@pytest.fixture
def emptied(shared):
    """The node of the file as if it were new to the test: with an empty database."""
    reply = shared.client.send("POST", "/db/load", EMPTY_DATABASE)
    assert reply.status == 200, reply.text
    return shared


@pytest.fixture
def script(emptied, tmp_path):
    """The shell, at a node with a small table."""
    emptied.client.must(*NAMES)
    return Script(emptied, tmp_path)


@pytest.fixture
def client(node):
    return node.client


@pytest.fixture
def start_guarded(make_node, home):
    """Starts a node with these users, each of whom has the password `pw` if nothing else is said."""
    def start(*users):
        path = home / "auth.json"
        path.write_text(json.dumps([user("ops", "ready", password="ops"), *users]))
        node = make_node("-auth", str(path))
        node.users = path
        node.login = basic("ops", "ops")
        node.start()
        return node

    return start


@pytest.fixture
def small_disks(home):
    """Two of them."""
    disks = [home / "disk", home / "other disk"]
    mounted = []
    try:
        for each in disks:
            mount_small(each)
            mounted.append(each)
        yield disks
    finally:
        for each in mounted:
            unmount(each)


@pytest.fixture
def small_disk(home):
    mount_small(home / "disk")
    yield home / "disk"
    unmount(home / "disk")


@pytest.fixture
def hanging_disk(home):
    # In memory, so that its syncs are quick however busy the machine's own disk is.
    mount_small(home / "images", 200)
    disk = HangingDisk(home / "disk", home / "images" / "disk.img")
    yield disk
    disk.go_on()
    unmount(home / "disk")
    unmount(home / "images")


@pytest.fixture
def names(home):
    if why_not := NameService.why_not():
        pytest.skip(why_not)
    service = NameService(home)
    yield service
    service.stop()


# For tests of the web console.

@pytest.fixture(scope="module")
def browser():
    with tempfile.TemporaryDirectory(prefix="browser-") as home:
        made = CHOSEN_BROWSER(home)
        yield made
        made.stop()


@pytest.fixture
def page(browser, shared):
    """The console of the node of this file, as a new user sees it."""
    def load(content=SHOP, tab="status"):
        """`content` is a script, or a file."""
        file = database(content) if isinstance(content, str) else content
        assert shared.client.send("POST", "/db/load", file).status == 200
        browser.open(f"http://{shared.address}/console/#{tab}")
        return browser

    browser.open(f"http://{shared.address}/licenses")
    browser.run("localStorage.clear(); sessionStorage.clear()")
    browser.errors()  # of what was shown before
    browser.resize(1280, 900)
    yield load
    # The browser may ask late for the icon of /licenses, which has none. The console names its own.
    no_icon = f"http://{shared.address}/favicon.ico "
    assert [each for each in browser.errors() if not each.startswith(no_icon)] == []
    assert not browser.run("return window.hacked")


# For tests of the write queue.

@pytest.fixture
def start_queue(start_node):
    """Starts nodes that have the table that queued writes go to."""
    def start(*flags, **options):
        node = start_node(*flags, **options)
        node.client.must(LOG)
        return node

    return start


@pytest.fixture
def emptied_queue(emptied):
    """The node of the file with an empty database, but for that table."""
    emptied.client.queue([], "wait")  # what the last test has left in the queue
    emptied.client.must(LOG)
    return emptied


@pytest.fixture(scope="session")
def pause_library(tmp_path_factory):
    return compile_library(PAUSE_SOURCE, tmp_path_factory.mktemp("extension") / "pause.so")


@pytest.fixture
def start_pausable(start_queue, pause_library):
    """Like start_queue, for pause.py."""
    return lambda *flags: start_queue("-extensions-path", str(pause_library), *flags)


@pytest.fixture
def full(start_pausable):
    """A node whose queue of four is full until its `pause` ends. `accepted` is what it holds,
    the first four of which are on their way."""
    node = start_pausable("-write-queue-capacity", "4", "-write-queue-batch-size", "1", *MEMORY_ONLY)
    node.pause = Pause(node)
    node.accepted = [str(n) for n in range(BATCHES + 4)]
    for line in node.accepted:
        node.last_number = node.client.queue([[INSERT, line]]).number
    report = node.client.queue_report()
    assert (report["in_flight"], report["depth"]) == (BATCHES, 4)
    yield node
    node.kill()
    node.pause.close()


@pytest.fixture
def start_stuck(start_node, small_disk):
    """Starts a node whose disk is full."""
    def start(*flags):
        return Stuck(start_node(*flags, directory=small_disk / "node"), Ballast(small_disk))

    return start


# For tests of clusters.

@pytest.fixture
def make_member(request, home):
    made = Nodes()
    timeouts = FAST if request.node.get_closest_marker("fast_elections") else CALM
    if request.node.get_closest_marker("no_elections"):
        timeouts = STEADY

    def make(*flags, first=None, name=None, directory=None):
        node = Member(directory or home / f"node{len(made) + 1}", "-node-id", name or str(len(made) + 1),
                      *(("-join", first.raft_address) if first else ()), *timeouts, *flags)
        made.append(node)
        return node

    make.all = made
    yield make
    for node in made:
        node.kill()
        print(node.whole_log())


def start_trio(make_member, *flags):
    first = make_member(*flags)
    first.start()
    for _ in range(2):
        make_member(*flags, first=first).start()
    first.client.must(TABLE)
    make_member.all.wait_until_equal()
    return make_member.all


@pytest.fixture
def trio(make_member):
    """Three voters with an empty table t. The first one leads, and the others have stopped sending
    join requests."""
    nodes = start_trio(make_member)
    for node in nodes[1:]:
        eventually(lambda: "successfully joined cluster at" in node.log())
    return nodes


@pytest.fixture
def hasty_trio(make_member):
    """Three voters that stay what they are for some seconds, whatever happens, and whose stops have
    little patience. Each queued request is a batch, and there is no spool."""
    return start_trio(make_member, *MEMORY_ONLY, "-write-queue-drain-timeout", "500ms",
                      "-write-queue-batch-size", "1")


@pytest.fixture
def unlike_files(make_member, home):
    """Two members: the leader lets bob only read, the other one lets him do everything."""
    strict, lax = home / "strict.json", home / "lax.json"
    strict.write_text(json.dumps([user("ops", "all"), user("bob", "query")]))
    lax.write_text(json.dumps([user("ops", "all"), user("bob", "all")]))
    first = make_member("-auth", str(strict))
    second = make_member("-auth", str(lax), "-join-as", "ops", first=first)
    for node in (first, second):
        node.login = basic("ops", "pw")
        node.start()
    return first, second
