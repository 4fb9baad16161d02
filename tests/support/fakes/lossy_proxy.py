"""A proxy that passes requests on to a node, and loses the response to a POST."""

from contextlib import closing

from fakes.http_service import HttpService, QuietHandler


class LossyProxy(HttpService):
    """With a `status`, it sends that instead. Only paths that begin with `only` lose their response."""

    def __init__(self, node, status=None, only="/"):
        self.lost = lost = []  # the statuses

        class Handler(QuietHandler):
            def do_POST(self):
                reply = self.ask_node(self.rfile.read(int(self.headers["Content-Length"])))
                if not self.path.startswith(only):
                    self.pass_on(reply)
                    return
                lost.append(reply.status)
                if status is not None:
                    self.send_error(status)

            def do_GET(self):
                self.pass_on(self.ask_node(None))

            def ask_node(self, body):
                self.close_connection = True
                with closing(node.new_client()) as client:
                    return client.send(self.command, self.path, body, dict(self.headers))

            def pass_on(self, reply):
                self.send_response(reply.status)
                self.end_headers()
                self.wfile.write(reply.body)

        super().__init__(Handler)
