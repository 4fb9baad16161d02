"""Geopoly stores "not a number" with the bits that it always had on amd64, on every processor."""

import struct

import pytest

from node import Node

INFINITY, NEW, QUIET, SIGNALLING = 0x7f800000, 0xffc00000, 0x7fc00001, 0x7f800002


def polygon(x: int, y: int) -> str:
    return "01000003" + struct.pack("<2I", x, y).hex().upper() * 3


@pytest.mark.parametrize("x, y, factors, result", [
    (INFINITY, INFINITY, "1, -1", NEW), (QUIET, SIGNALLING, "1, 1", QUIET), (QUIET, INFINITY, "1, 0", QUIET),
    (INFINITY, QUIET, "0, 1", NEW), (0, SIGNALLING, "1, 1", SIGNALLING | 0x00400000)])
def test_transformation_keeps_the_left_one(shared: Node, x: int, y: int, factors: str, result: int) -> None:
    sql = f"SELECT hex(geopoly_xform(x'{polygon(x, y)}', {factors}, {factors}, 0, 0))"
    assert shared.client.value(sql) == polygon(result, result)
