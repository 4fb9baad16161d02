"""Both clients, installed as a user installs them, and the nodes that the tests share."""

import itertools
import shutil
import subprocess
import sys
from contextlib import ExitStack, closing
from pathlib import Path

import pytest

from adapters import Adapter, Project
from faulty_proxy import FaultyProxy
from members import FAST
from nodes import ROOT, a_locked_tls_node, a_node

HERE = Path(__file__).parent
NUMBERS = itertools.count()
QUICK_QUEUE = ("-write-queue-timeout", "1ms")


def copy_of(language, tmp_path_factory):
    """The package as a fresh clone has it."""
    copy = tmp_path_factory.mktemp("clone") / language
    shutil.copytree(ROOT / "clients" / language, copy, ignore=shutil.ignore_patterns("node_modules", "dist"))
    return copy


@pytest.fixture(scope="session")
def python_project(tmp_path_factory):
    folder = tmp_path_factory.mktemp("python")
    subprocess.run([sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check",
                    "--target", folder, copy_of("python", tmp_path_factory)], check=True)
    shutil.copy(HERE / "adapter.py", folder)
    return Project(folder, "python3", "adapter.py")


@pytest.fixture(scope="session")
def typescript_project(tmp_path_factory):
    folder, package = tmp_path_factory.mktemp("typescript"), copy_of("typescript", tmp_path_factory)
    (folder / "package.json").write_text('{"type": "module"}')
    subprocess.run(["npm", "install", "--install-links", "--prefer-offline", "--no-audit", "--no-fund",
                    "--loglevel=error", package], cwd=folder, check=True)
    shutil.rmtree(package)
    shutil.copy(HERE / "adapter.mjs", folder)
    return Project(folder, "node", "adapter.mjs")


@pytest.fixture(scope="session", params=["python", "typescript"])
def adapter(request):
    with closing(Adapter(request.getfixturevalue(f"{request.param}_project"))) as started:
        yield started


@pytest.fixture
def connect(adapter):
    """Makes a client. Its arguments are nodes, proxies or URLs, and its options."""
    with ExitStack() as cleanup:
        def make(*nodes, **options):
            urls = [each if isinstance(each, str) else f"http://{each.address}" for each in nodes]
            return cleanup.enter_context(closing(adapter.call(None, "Client", urls, **options)))

        yield make


@pytest.fixture(scope="session")
def node():
    with a_node(*FAST, *QUICK_QUEUE) as started:
        yield started


@pytest.fixture(scope="session")
def tls_node():
    with a_locked_tls_node() as started:
        yield started


@pytest.fixture
def db(connect, node):
    return connect(node)


@pytest.fixture
def table(node):
    """It keeps the order of its rows, and takes a repeated row twice."""
    name = f"t{next(NUMBERS)}"
    node.client.must(f"CREATE TABLE {name}(seq INTEGER PRIMARY KEY, v CHECK (v IS NOT 'bad'))")
    return name


@pytest.fixture
def stored(node, table):
    def values():
        node.client.queue([], "wait")
        return node.client.column(f"SELECT v FROM {table} ORDER BY seq")

    return values


@pytest.fixture
def proxy(node):
    """Makes a proxy with these faults, by default for the shared node."""
    with ExitStack() as cleanup:
        yield lambda *faults, to=node: cleanup.enter_context(closing(FaultyProxy(to, *faults)))
