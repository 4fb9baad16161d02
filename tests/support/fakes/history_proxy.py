"""A proxy in front of a node, for what a small database does not do: long jobs and lost responses."""

import json
import threading

from fakes.http_service import HttpService, QuietHandler

JOB = {"id": 1000, "job": "undo 7", "user": "", "phase": "replaying writes", "done": 1, "total": 4,
       "seconds": 3}


class HistoryProxy(HttpService):
    """`faults` maps the start of "METHOD target" to "hang", "drop", "unknown" or "lose" (the response)."""

    def __init__(self, node):
        self.faults = {}
        self.requests = []
        self.hanging = threading.Event()
        self.disconnected = threading.Event()
        proxy = self

        class Handler(QuietHandler):
            def do_GET(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                request = f"{self.command} {self.path}"
                proxy.requests.append(request)
                fault = next((kind for start, kind in proxy.faults.items() if request.startswith(start)), "")
                if fault == "hang":
                    proxy.hanging.set()
                    self.rfile.read(1)
                    proxy.hanging.clear()
                    proxy.disconnected.set()
                if fault in ("hang", "drop"):
                    self.close_connection = True
                elif fault == "unknown":
                    self.answer(404, "text/plain", b"")
                elif self.path == "/db/history/jobs" and proxy.hanging.is_set():
                    self.answer(200, "application/json", json.dumps({"jobs": [JOB]}).encode())
                else:
                    client = node.new_client()
                    key = self.headers["Idempotency-Key"]
                    reply = client.send(self.command, self.path, body or None,
                                        key and {"Idempotency-Key": key})
                    client.close()
                    if fault == "lose":
                        self.close_connection = True
                        return
                    self.answer(reply.status, reply.headers["Content-Type"], reply.body)

            do_POST = do_GET

            def answer(self, status, content_type, body):
                self.send_response(status)
                self.send_header("Content-Type", content_type)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        super().__init__(Handler)


def write(node, *statements):
    """Runs the statements as one write, and returns its name."""
    reply = node.client.execute(list(statements), "raft_index")
    assert not any("error" in each for each in reply.results), reply.text
    return str(reply.json["raft_index"])
