"""The examples of docs/guides/live-queries.md in real clients, through the proxies, while nodes die."""

import contextlib
import re
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import httpx
import pytest

from nodes import HOST, ROOT, Node, a_node, credentials, eventually, run
from browser import Chromium  # nodes has put its folder on the path
from proxies import Proxy, haproxy, nginx

GUIDE = (ROOT / "docs/guides/live-queries.md").read_text()
GUIDE_ORIGIN = "http://localhost:4001"
[(CURL, CURL_OUTPUT)] = re.findall(r"^\$ (curl .*?)\n(.*?)^```", GUIDE, re.M | re.S)
[BROWSER] = re.findall(r"^```js\n(.*?)^```", GUIDE, re.M | re.S)
[PYTHON] = re.findall(r"^```python\n(.*?)^```", GUIDE, re.M | re.S)
WATCH = "/db/watch?q=SELECT+count(*)+FROM+orders"
TABLE = "CREATE TABLE orders(id INTEGER PRIMARY KEY)"
NODE_JS = ("node", "--input-type=module", "--eval")
PRINTING = """
    window.printed = "";
    window.notices = [];
    const console = {log: (value) => (printed += JSON.stringify(value) + "\\n"),
                     info: (why) => notices.push(why), warn: () => {}};
    """

Output = Callable[[], str]  # returns all that a client has printed


@pytest.fixture
def stack() -> Iterator[contextlib.ExitStack]:
    with contextlib.ExitStack() as running:
        yield running


def launch(stack: contextlib.ExitStack, output: Path, *command: str) -> Output:
    with output.open("wb") as file:
        # Node.js finds its packages from there.
        process = subprocess.Popen(command, stdout=file, cwd=ROOT / "build/clients/js")
    stack.callback(process.wait)
    stack.callback(process.kill)
    return output.read_text


def launch_curl(stack: contextlib.ExitStack, home: Path, origin: str, options: str = "") -> Output:
    command = f"exec {CURL.replace(GUIDE_ORIGIN, origin)} --silent {options}"
    return launch(stack, home / "curl", "sh", "-c", command)


@pytest.fixture(autouse=True)
def ignore_proxies_of_the_environment(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("no_proxy", HOST)


def counts(output: Output) -> list[int]:
    return [int(count) for count in re.findall(r'"values":\[\[(\d+)\]\]', output())]


def add_order(node: Node, count: int, clients: dict[str, Output]) -> None:
    """Waits until every client shows the new count."""
    insert = [["INSERT OR IGNORE INTO orders VALUES(?)", count]]
    eventually(lambda: (reply := node.client.execute(insert)).status == 200 and "error" not in reply.text, 60)
    for name, output in clients.items():
        print(f"waiting for {count} in {name}")
        eventually(lambda: count in counts(output), 60)
        assert counts(output) == sorted(counts(output))


@pytest.mark.parametrize("make", [nginx, haproxy])
def test_clients_follow_a_query_while_nodes_are_killed(
        stack: contextlib.ExitStack, tmp_path: Path, make: Callable[..., Proxy]) -> None:
    nodes = [stack.enter_context(a_node())]
    nodes[0].client.must(TABLE)
    nodes += [stack.enter_context(a_node("-join", nodes[0].raft_address)) for _ in range(2)]
    eventually(lambda: [each["suffrage"] for each in nodes[0].client.status("store.nodes")] == ["voter"] * 3)
    proxy = make(tmp_path, nodes, name=HOST)
    stack.callback(proxy.stop)
    origin = f"http://{HOST}:{proxy.port}"
    example = BROWSER.replace(GUIDE_ORIGIN, origin)

    browser = Chromium(tmp_path)
    stack.callback(browser.stop)
    browser.open(f"{origin}/readyz")
    browser.run(PRINTING + example)
    clients: dict[str, Output] = {
        "Chromium": lambda: str(browser.run("return printed")),
        "eventsource": launch(stack, tmp_path / "js", *NODE_JS, f"""
            import {{ EventSource }} from "eventsource";
            setInterval(() => {{}}, 1000);  // its wait for the next connection does not keep Node.js running
            (function open() {{
              const source = new EventSource("{origin}{WATCH}");
              source.onmessage = (event) => console.log(event.data);
              source.onerror = () => source.readyState === EventSource.CLOSED && setTimeout(open, 1000);
            }})();"""),
        "httpx-sse": launch(stack, tmp_path / "python", sys.executable, "-uc",
                            PYTHON.replace(GUIDE_ORIGIN, origin)),
        # curl does not reconnect, so it gets the same request many times.
        "curl": launch_curl(stack, tmp_path, origin, "--rate 1/s" + f" {origin}/db/watch" * 300),
    }
    add_order(nodes[0], 1, clients)

    nodes[0].kill()  # the leader, which has its share of the streams
    add_order(nodes[1], 2, clients)

    # Without any node, the proxy responds with an error, after which an EventSource stays closed.
    notices = browser.run("return notices.length")
    for node in nodes:
        node.kill()
    eventually(lambda: browser.run("return notices.length") > notices + 2, 60)
    for node in nodes:
        node.launch()
    eventually(nodes[0].is_ready, 60)
    add_order(nodes[0], 3, clients)


@pytest.mark.parametrize("make", [nginx, haproxy])
def test_proxy_hides_a_node_that_has_just_died(
        stack: contextlib.ExitStack, tmp_path: Path, make: Callable[..., Proxy]) -> None:
    """One error from the proxy would close an EventSource for good."""
    dying, living = (stack.enter_context(a_node()) for _ in range(2))
    proxy = make(tmp_path, [dying, living, living], name=HOST)
    stack.callback(proxy.stop)

    def status() -> int:
        with httpx.stream("GET", f"http://{HOST}:{proxy.port}{WATCH}", timeout=60) as response:
            return int(response.status_code)

    assert [status() for _ in range(3)] == [200] * 3
    dying.kill()
    assert [status() for _ in range(3)] == [200] * 3


def test_curl_prints_what_the_guide_shows(stack: contextlib.ExitStack, tmp_path: Path) -> None:
    node = stack.enter_context(a_node())
    node.client.must(TABLE, *["INSERT INTO orders DEFAULT VALUES"] * 41)
    output = launch_curl(stack, tmp_path, f"http://{node.address}")
    eventually(lambda: counts(output))
    add_order(node, 42, {"curl": output})
    assert output().startswith(CURL_OUTPUT)


@pytest.fixture
def chromium(stack: contextlib.ExitStack, tmp_path: Path) -> Chromium:
    browser = Chromium(tmp_path)
    stack.callback(browser.stop)
    return browser


def test_example_works_in_ten_tabs_and_notices_a_frozen_node(stack: contextlib.ExitStack,
                                                             chromium: Chromium) -> None:
    node = stack.enter_context(a_node())
    node.client.must(TABLE)
    origin = f"http://{node.address}"
    tabs = []
    for _ in range(10):
        tabs.append(chromium.new_tab())
        chromium.open(f"{origin}/readyz")
        chromium.run(PRINTING + BROWSER.replace(GUIDE_ORIGIN, origin))
        eventually(lambda: chromium.run("return printed"), 60)
    for count, tab in enumerate(tabs, 1):
        chromium.show_tab(tab)
        add_order(node, count, {tab: lambda: str(chromium.run("return printed"))})
    chromium.run("notices.length = 0")
    node.process.send_signal(signal.SIGSTOP)
    stack.callback(node.process.send_signal, signal.SIGCONT)
    eventually(lambda: chromium.run("return notices") == ["reconnecting"], 60)


def test_example_gets_a_fresh_token_and_ends_at_a_refusal(stack: contextlib.ExitStack, tmp_path: Path,
                                                          chromium: Chromium) -> None:
    private, public = tmp_path / "private.pem", tmp_path / "public.pem"
    public.write_text(run("token", "keygen", "-key", private).stdout)
    users = stack.enter_context(credentials())
    node = stack.enter_context(a_node("-auth", users, "-auth-jwt-key-file", public))
    chromium.open(f"http://{node.address}/version")
    token = run("token", "issue", "-key", private, "-user", "eve", "-expires-in", "5s").stdout.strip()
    chromium.run(PRINTING + BROWSER.partition("const query")[0] + """
        window.asked = 0;
        const getHeaders = async () => (asked++, {Authorization: `Bearer ${arguments[0]}`});
        watch("/db/watch?q=SELECT+7", getHeaders, console.log, console.info);""", token)
    eventually(lambda: chromium.run("return notices") == ["reconnecting", "refused: 401"], 60)
    assert counts(lambda: str(chromium.run("return printed"))) == [7] and chromium.run("return asked") == 2
