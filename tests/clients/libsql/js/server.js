// Where the node is that with_servers.py started.

export const url = process.env.LIBSQL_URL
export const authToken = process.env.LIBSQL_TOKEN || undefined
export const jwt = process.env.LIBSQL_JWT

/** The URLs for WebSocket, without TLS and, if a node speaks it, with. */
export const socketUrls = [url, process.env.LIBSQL_TLS_URL].filter(Boolean).map((each) => each.replace('http', 'ws'))

/** Runs a statement through rqlite's API, whose writes do not wait for the write lock. */
export async function writePastLock(statement) {
  const credentials = authToken ? { Authorization: `Basic ${Buffer.from(authToken).toString('base64')}` } : {}
  const response = await fetch(`${url}/db/execute`, {
    method: 'POST', headers: { 'Content-Type': 'application/json', ...credentials }, body: JSON.stringify([statement]),
  })
  const { results } = await response.json()
  if (!results[0].rows_affected) throw new Error(`${statement}: ${JSON.stringify(results)}`)
}

export const pause = (ms) => new Promise((done) => setTimeout(done, ms))

/** Waits until the node has rolled back every transaction that is open now. */
export const outwaitTransactions = () => pause(Number(process.env.LIBSQL_IDLE) * 1000 + 1200)

/** A function whose calls all return once it has had `count` of them. */
export function barrier(count) {
  let open
  const opened = new Promise((done) => { open = done })
  return () => {
    if (--count === 0) open()
    return opened
  }
}
