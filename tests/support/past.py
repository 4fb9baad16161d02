"""Requests for a node's history."""

from client import target
from node import eventually

ENDLESS = "WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c) SELECT count(*) FROM c"


def get(node, path, *flags, **parameters):
    return node.client.send("GET", target(path, flags, **parameters), headers=node.login)


def await_recording(*nodes):
    for node in nodes:
        eventually(lambda: get(node, "/status", key="history.recording").json is True)


def write(node, *statements):
    """Returns the name of the write."""
    reply = node.client.execute(list(statements), "raft_index")
    assert '"error"' not in reply.text, reply.text
    return str(reply.json["raft_index"])


def writes(node, *flags, **parameters):
    reply = get(node, "/db/history", *flags, **parameters)
    assert reply.status == 200, reply.text
    return reply.json["writes"]


def names(node, *flags, **parameters):
    return [each["write"] for each in writes(node, *flags, **parameters)]


def values(node, *flags, **parameters):
    """Column v of table t."""
    reply = get(node, "/db/query", *flags, q="SELECT v FROM t ORDER BY id", **parameters)
    assert reply.status == 200 and '"error"' not in reply.text, reply.text
    return [row[0] for row in reply.results[0].get("values", [])]


def erase(node):
    reply = node.client.send("DELETE", "/db/history")
    assert reply.status == 200 and reply.json["recording"], reply.text
    return reply.json["raft_index"]


def jobs(node, *flags):
    return get(node, "/db/history/jobs", *flags).json["jobs"]


def begin_job(node, path, *flags, phase="reading", **parameters):
    """Returns the connection, from which nothing has been read, and the job once it is in the phase."""
    earlier = {job["id"] for job in jobs(node, *flags)}
    connection = node.connect()
    connection.sendall(f"GET {target(path, flags, **parameters)} HTTP/1.1\r\nHost: x\r\n\r\n".encode())
    return connection, eventually(lambda: [job for job in jobs(node, *flags)
                                           if job["id"] not in earlier and job["phase"] == phase])[0]


def is_cancelled(connection):
    with connection:
        return connection.recv(4096).startswith(b"HTTP/1.1 410")


def copies(node):
    return [path for path in (node.data / "scratch").iterdir() if not path.name.endswith(("-wal", "-shm"))]
