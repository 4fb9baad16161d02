"""A proxy that passes each POST on to a node, and loses the response."""

from contextlib import closing

from fakes.http_service import HttpService, QuietHandler


class LossyProxy(HttpService):
    def __init__(self, node):
        self.lost = lost = []  # the statuses

        class Handler(QuietHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers["Content-Length"]))
                with closing(node.new_client()) as client:
                    lost.append(client.send("POST", self.path, body, dict(self.headers)).status)
                self.close_connection = True

        super().__init__(Handler)
