// Usage: node adapter.mjs (sdk | legacy | auto) <url> <user:password>
//
// Drives an official client for TypeScript, as adapters.py describes: the package `sdk`, or the package
// `client` in one of its modes of negotiation.
import { createInterface } from "node:readline";

const [mode, url, login] = process.argv.slice(2);
const { Client, StreamableHTTPClientTransport } =
  mode === "sdk"
    ? {
        ...(await import("@modelcontextprotocol/sdk/client/index.js")),
        ...(await import("@modelcontextprotocol/sdk/client/streamableHttp.js")),
      }
    : await import("@modelcontextprotocol/client");

let revision;
const transport = new StreamableHTTPClientTransport(new URL(url), {
  requestInit: { headers: { Authorization: `Bearer ${login}` } },
  fetch(target, request) {
    revision = new Headers(request.headers).get("MCP-Protocol-Version");
    return fetch(target, request);
  },
});
const client = new Client({ name: "test", version: "1" }, mode === "sdk" ? {} : { versionNegotiation: { mode } });

let connected;
for await (const line of createInterface({ input: process.stdin })) {
  const call = JSON.parse(line);
  try {
    await (connected ??= client.connect(transport));
    const result = await (call ? client.callTool(call) : client.listTools());
    console.log(JSON.stringify({ result, revision }));
  } catch (error) {
    console.log(JSON.stringify({ error: String(error) }));
  }
}
await client.close();
