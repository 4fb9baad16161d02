"""A disk that does not answer for a while, as those of clouds do."""

import concurrent.futures

from members import INSERT, TABLE
from node import eventually


def test_writes_time_out_while_disk_hangs(make_member, home, hanging_disk):
    node = make_member("-raft-apply-timeout", "1s", directory=home / "disk" / "node")
    node.start()
    node.client.must(TABLE)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        hanging_disk.hang()
        try:
            first = pool.submit(node.new_client().execute, [[INSERT, "first"]])
            eventually(node.log_write_hangs)
            assert (node.client.execute([[INSERT, "second"]]).json ==
                    {"results": [], "error": "timed out enqueuing operation"})
            for path in "/metrics", "/status":
                assert node.new_client(timeout=10).send("GET", path).status == 200
        finally:
            hanging_disk.go_on()
        assert first.result().results == [{"last_insert_id": 1, "rows_affected": 1}]
    node.client.must([INSERT, "third"])
    assert node.client.column("SELECT v FROM t ORDER BY id") == ["first", "third"]
