"""Finds out whether a table would store a repeated row twice."""

import json
from collections.abc import Sequence

from .errors import Error, RequestError
from .nodes import Lost, Nodes, node_timeout

TRIED_ROWS_MAX = 10


def check_repeats(nodes: Nodes, url: str, table: str, rows: Sequence[str]) -> bool:
    """Makes a dry run that inserts the rows, and one that inserts them twice. Raises Error if the second
    would store them twice. Returns False if they prove nothing, because none of them would be stored."""
    inserts = [insert_of(table, json.loads(each)) for each in rows[:TRIED_ROWS_MAX]]
    once = new_rows(nodes, url, inserts)
    if not once:
        return False
    twice = new_rows(nodes, url, inserts + inserts)
    for name, count in once.items():
        if twice.get(name) == 2 * count:
            raise Error(f"rows stay in the buffer: after a lost response, {name} would store them twice. "
                        "Give it a constraint such as UNIQUE(id) ON CONFLICT IGNORE")
    return True


def insert_of(table: str, row: dict[str, object]) -> list[object]:
    names = ", ".join(map(quoted, row))
    # The node stores an object or a list as its JSON.
    values = [json.dumps(each) if isinstance(each, dict | list) else each for each in row.values()]
    return [f"INSERT INTO {quoted(table)}({names}) VALUES({', '.join('?' * len(row))})", *values]


def quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def new_rows(nodes: Nodes, url: str, statements: Sequence[object]) -> dict[str, int]:
    """By how many rows each table would grow."""
    path = "/db/dry-run?" + node_timeout(nodes.attempt_seconds)
    # The buffer takes NaN, but a statement does not.
    body = json.dumps(json.loads(json.dumps(statements), parse_constant=lambda _: None)).encode()
    try:
        reply = nodes.request(url, path, body).body
    except RequestError as error:
        if error.status == 413:
            return {}
        if error.status == 401:
            raise RequestError(f"{error}: to check the table, the user needs the permissions query and "
                               "execute. Without them, pass check_table=False", error.status) from None
        raise
    if "changes" not in reply:
        raise Lost(f"{url}: status 200, but {reply.get('error', 'not from a node')}")
    growth = {name: each.get("insert", 0) - each.get("delete", 0) for name, each in reply["changes"].items()}
    return {name: count for name, count in growth.items() if count > 0}
