"""Clients that keep something between requests: a transaction of the API, and a stream of Hrana."""

import base64
import json

from client import target
from node import eventually

ENDLESS = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) SELECT max(i) FROM n"
# With these flags, only its client ends a transaction.
NO_EXPIRY = ("-transaction-idle", "1h", "-transaction-timeout", "1h")


class Transaction:
    """Begun at once. `via` is another node that gets this one request."""

    def __init__(self, node, *statements, flags=(), headers=None, **parameters):
        self.client = node.new_client()
        self.headers = headers or {}
        self.begun = self.client.send("POST", target("/db/transaction", flags, **parameters),
                                      list(statements) or None, self.headers)
        assert self.begun.status == 200, self.begun.text
        self.name = self.begun.json["transaction"]

    def send(self, method, action, statements=(), flags=(), via=None, headers=None, **parameters):
        client = via.new_client() if via else self.client
        return client.send(method, target(f"/db/transaction/{self.name}{action}", flags, **parameters),
                           list(statements) or None, self.headers | (headers or {}))

    def run(self, *statements, **options):
        return self.send("POST", "", statements, **options)

    def commit(self, *statements, **options):
        return self.send("POST", "/commit", statements, **options)

    def roll_back(self, **options):
        return self.send("DELETE", "", **options)

    def must(self, *statements, **options):
        reply = self.run(*statements, **options)
        assert reply.status == 200 and '"error"' not in reply.text, reply.text
        return reply.results

    def rows(self, sql, **options):
        return self.must(sql, **options)[0].get("values", [])


def open_transactions(node):
    return node.client.send("GET", "/status?key=transactions", headers=node.login).json["open"]


def running(node, sql=ENDLESS):
    """The listed requests whose statement starts so. Earlier ones may outlast their answers there."""
    listed = node.client.send("GET", "/activity").json["running"]
    return [request for request in listed if request["sql"].startswith(sql)]


def stop(node, request):
    """A request is listed shortly before it can be stopped."""
    eventually(lambda: node.client.send("POST", f"/activity?stop={request['id']}").status == 200)


def encoded(value):
    if value is None:
        return {"type": "null"}
    if isinstance(value, bytes):
        return {"type": "blob", "base64": base64.b64encode(value).decode()}
    if isinstance(value, int):
        return {"type": "integer", "value": str(value)}
    return {"type": "float" if isinstance(value, float) else "text", "value": value}


def decoded(value):
    if value["type"] == "blob":
        return base64.b64decode(value["base64"] + "==")
    return {"null": lambda _: None, "integer": int, "float": float, "text": str}[value["type"]](
        value.get("value"))


def statement(sql, *arguments, **fields):
    return {"sql": sql, "args": [encoded(each) for each in arguments], **fields}


def execute(sql, *arguments, **fields):
    return {"type": "execute", "stmt": statement(sql, *arguments, **fields)}


def ok(step):
    return {"type": "ok", "step": step}


def batch(*steps):
    """A step is SQL, or a pair of a condition and SQL."""
    pairs = [(None, step) if isinstance(step, str) else step for step in steps]
    return {"type": "batch",
            "batch": {"steps": [{"condition": condition, "stmt": {"sql": sql}} for condition, sql in pairs]}}


def atomic(*statements, begin="BEGIN IMMEDIATE"):
    """A transaction in one request, as the client for JavaScript writes it."""
    chained = [(ok(step), sql) for step, sql in enumerate([*statements, "COMMIT"])]
    return batch(begin, *chained, ({"type": "not", "cond": ok(len(chained))}, "ROLLBACK"))


def bearer(token):
    return {"Authorization": f"Bearer {token}"}


class Stream:
    """Each request goes to `node`, which a test may change."""

    def __init__(self, node, headers=None):
        self.node, self.headers, self.baton = node, headers, None

    def send(self, *requests):
        reply = self.node.client.send("POST", "/v3/pipeline", {"baton": self.baton, "requests": requests},
                                      self.headers)
        if reply.status == 200:
            self.baton = reply.json["baton"]
        return reply

    def cursor(self, request):
        """The lines after the first."""
        reply = self.node.client.send("POST", "/v3/cursor", {"baton": self.baton, "batch": request["batch"]},
                                      self.headers)
        assert reply.status == 200 and reply.text.endswith("\n"), reply.text
        first, *lines = map(json.loads, reply.text.splitlines())
        self.baton = first["baton"]
        return lines

    def ask(self, request):
        """The result of one request."""
        reply = self.send(request)
        assert reply.status == 200, reply.text
        return reply.results[0]

    def response(self, request):
        result = self.ask(request)
        assert result["type"] == "ok" and result["response"]["type"] == request["type"], result
        return result["response"]

    def result(self, request):
        return self.response(request)["result"]

    def must(self, *statements):
        """The result of the last."""
        return [self.result(execute(sql)) for sql in statements][-1]

    def rows(self, sql, *arguments, **fields):
        return [[decoded(value) for value in row]
                for row in self.result(execute(sql, *arguments, **fields))["rows"]]

    def error(self, request):
        result = self.ask(execute(request) if isinstance(request, str) else request)
        assert result["type"] == "error", result
        return result["error"]

    def code(self, request):
        return self.error(request)["code"]

    def outcomes(self, request):
        """For each step of a batch: "ok", the code of its error, or None if it was skipped."""
        result = self.result(request)
        return ["ok" if done else error and error["code"]
                for done, error in zip(result["step_results"], result["step_errors"], strict=True)]

    def is_autocommit(self):
        return self.response({"type": "get_autocommit"})["is_autocommit"]
