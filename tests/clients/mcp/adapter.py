"""Usage: python adapter.py (legacy | auto) <url> <user:password>

Drives the official client for Python in one of its modes of negotiation, as adapters.py describes.
"""

import asyncio
import contextlib
import json
import sys

import httpx2
from mcp import Client
from mcp.client.streamable_http import streamable_http_client


async def main(mode, url, login):
    revision = client = None

    async def note_revision(request):
        nonlocal revision
        revision = request.headers.get("MCP-Protocol-Version")

    http = httpx2.AsyncClient(headers={"Authorization": f"Bearer {login}"}, timeout=60, trust_env=False,
                              event_hooks={"request": [note_revision]})
    async with http, contextlib.AsyncExitStack() as stack:
        while line := await asyncio.to_thread(sys.stdin.readline):
            call = json.loads(line)
            try:
                client = client or await stack.enter_async_context(
                    Client(streamable_http_client(url, http_client=http), mode=mode))
                result = await (client.call_tool(**call) if call else client.list_tools())
                answer = {"result": result.model_dump(mode="json", by_alias=True), "revision": revision}
            except Exception as error:
                answer = {"error": repr(error)}
            print(json.dumps(answer), flush=True)


asyncio.run(main(*sys.argv[1:]))
