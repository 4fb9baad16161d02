"""Encryption by the storage service, with the keys of `sub`."""

import re

import pytest

from archives import ARCHIVED, archive, restored
from members import TABLE
from storages import Gcs, in_environment, wait_until_stored

pytestmark = pytest.mark.slow


def back_up_and_restore(make_node, backups, place):
    """The first backup has several parts in S3, and archived writes follow it."""
    flags = backups.backup(place, **ARCHIVED, handover=True, no_compress=True)
    node = in_environment(make_node(*flags))
    node.start()
    node.client.must(TABLE, "CREATE TABLE large AS SELECT zeroblob(20e6)")
    wait_until_stored(node)
    rows = archive(node, "INSERT INTO t(v) VALUES(1)")
    assert node.stop() == 0
    assert restored(flags[1]) == rows


def test_each_object_in_s3_names_the_key(make_node, backups, s3):
    place = s3.place("encrypted/db", server_side_encryption="aws:kms", sse_kms_key_id="alias/backups")
    back_up_and_restore(make_node, backups, place)
    assert "wrong encryption" not in s3.log()


def test_each_object_in_gcs_names_the_key(make_node, backups, home, request):
    server = Gcs(home)
    request.addfinalizer(server.stop)
    place = server.place()
    key = place["sub"]["kms_key_name"] = "projects/a&b/locations/eu/keyRings/vault/cryptoKeys/backups"
    back_up_and_restore(make_node, backups, place)
    assert set(re.findall(r'upload with key "(.*)"', server.log())) == {key}
