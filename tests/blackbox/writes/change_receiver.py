"""An endpoint for captured changes."""

import json

from fakes.http_service import HttpService, QuietHandler
from node import eventually


class Receiver(HttpService):
    """Records requests. `statuses` are those of its next answers; then they are 200."""

    def __init__(self, tls=None):
        self.requests = []  # headers and body
        self.statuses = []
        self.moved_to = None  # where redirects lead
        self.bytes_max = None  # of a request
        receiver = self

        class Handler(QuietHandler):
            def do_POST(self):
                length = int(self.headers["Content-Length"])
                body = self.rfile.read(length)
                if len(body) < length:  # the node gave up, and will send it again
                    return
                status = receiver.statuses.pop(0) if receiver.statuses else 200
                if receiver.bytes_max is not None and len(body) > receiver.bytes_max:
                    status = 413
                receiver.requests.append((status, dict(self.headers), self.path, body.decode()))
                self.send_response(status)
                self.send_header("Content-Length", "0")
                if status in (302, 307, 308):
                    self.send_header("Location", receiver.moved_to)
                self.end_headers()

        super().__init__(Handler, tls=tls)
        self.url = f"http://{self.address}/changes"

    def entries(self):
        return [entry for status, _, _, body in self.requests if status // 100 == 2
                for entry in json.loads(body)["payload"]]

    def wait_for(self, count):
        return eventually(lambda: self.entries() if len(self.entries()) >= count else None)


def config(tmp_path, **settings):
    path = tmp_path / "cdc.json"
    path.write_text(json.dumps({"max_batch_delay": "10ms", "transmit_min_backoff": 1000000,
                                **settings}))
    return str(path)
