// Vectors, compared with those of the embedded libSQL, and through Drizzle and Mastra.

import { test } from 'node:test'
import assert from 'node:assert/strict'
import { createClient } from '@libsql/client'
import { LibSQLStore, LibSQLVector } from '@mastra/libsql'
import { sql } from 'drizzle-orm'
import { drizzle } from 'drizzle-orm/libsql'
import { customType, integer, sqliteTable } from 'drizzle-orm/sqlite-core'
import Database from 'libsql'
import { authToken, url } from './server.js'

const client = createClient({ url, authToken })

let state = Number(process.env.SEED ?? 1)
const random = () => (state = (state * 48271) % 2147483647) / 2147483647
const below = (count) => Math.floor(random() * count)
const pick = (choices) => choices[below(choices.length)]

function randomText(dimensions) {
  const number = () => (random() - 0.5) * 10 ** (below(5) - 2)
  const spell = pick([String, (x) => x.toFixed(3), (x) => x.toExponential(8), (x) => Math.round(x * 99)])
  return `[${Array.from({ length: dimensions }, () => spell(number())).join(pick([',', ', ']))}]`
}

function damaged(text) {
  const at = below(text.length + 1)
  return text.slice(0, at) + pick([...'[],.+-e \nx', '', 'nan']) + text.slice(at + below(3))
}

test(`10,000 random and malformed vectors are as in libSQL (seed ${state})`, async (t) => {
  const local = new Database(':memory:')
  const statement = `SELECT hex(vector(?1)), hex(vector64(?1)), vector_extract(?1),
    CAST(vector_distance_cos(?1, ?2) AS TEXT), CAST(vector_distance_l2(?1, ?2) AS TEXT),
    CAST(vector_distance_cos(vector64(?1), vector64(?2)) AS TEXT)`
  const quoted = (pair) => statement.replace(/\?(\d)/g, (_, n) => `'${pair[n - 1]}'`)
  const credentials = authToken ? { Authorization: `Basic ${Buffer.from(authToken).toString('base64')}` } : {}
  let refused = 0
  const doubles = [0, 0]
  for (let batch = 0; batch < 20; batch++) {
    const pairs = Array.from({ length: 500 }, () => {
      const dimensions = below(pick([4, 4, 40, 200]))
      return [pick([String, damaged])(randomText(dimensions)), randomText(dimensions)]
    })
    // This route goes on after an error.
    const body = JSON.stringify(pairs.map(quoted))
    const headers = { 'Content-Type': 'application/json', ...credentials }
    const { results } = await (await fetch(`${url}/db/query`, { method: 'POST', headers, body })).json()
    pairs.forEach((pair, i) => {
      let expected
      try {
        [expected] = local.prepare(quoted(pair)).raw().all()
      } catch (error) {
        refused++
        return assert.equal(results[i].error, error.message, pair[0])
      }
      const [actual] = results[i].values ?? assert.fail(`${pair[0]}: ${results[i].error}`)
      assert.deepEqual([actual[0], actual[2], actual[1].length], [expected[0], expected[2], expected[1].length], pair[0])
      // libSQL misses the nearest double now and then, by the processor's long double. The server never does.
      const [ours, theirs] = [actual[1], expected[1]].map((hex) => Buffer.from(hex, 'hex'))
      pair[0].replace(/\s/g, '').slice(1, -1).split(',').filter(Boolean).forEach((number, n) => {
        assert.equal(ours.readDoubleLE(8 * n), Number(number), number)
        const steps = Math.abs(Number(ours.readBigInt64LE(8 * n) - theirs.readBigInt64LE(8 * n)))
        assert.ok(steps <= 1, number)
        doubles[steps]++
      })
      // A misplaced `e` makes a number whose square does not fit.
      if (/Inf|e[+-][1-9]/.test(expected[2])) return
      for (const n of [3, 4, 5]) {
        const isNear = Math.abs(actual[n] - expected[n]) <= 1e-5 * Math.max(1, expected[n])
        assert.ok(isNear && (actual[n] === null) === (expected[n] === null), `${pair}: ${actual[n]}, ${expected[n]}`)
      }
    })
  }
  assert.ok(refused > 1000 && refused < 5000, `${refused} were refused`)
  t.diagnostic(`${refused} refused; of ${doubles[0] + doubles[1]} doubles, ${doubles[1]} differ in the last bit`)
})

test("Drizzle's vector column", async () => {
  const vector = customType({
    dataType: () => 'F32_BLOB(2)',
    fromDriver: (value) => [...new Float32Array(new Uint8Array(value).buffer)],
    toDriver: (value) => sql`vector32(${JSON.stringify(value)})`,
  })
  const places = sqliteTable('places', { id: integer().primaryKey(), at: vector() })
  const db = drizzle(client)
  await db.run(sql`CREATE TABLE places(id INTEGER PRIMARY KEY, at F32_BLOB(2))`)
  await db.run(sql`CREATE INDEX places_at ON places(libsql_vector_idx(at))`)
  await db.insert(places).values([{ at: [1, 0] }, { at: [0.5, 2] }])
  const nearest = await db.select({ id: places.id, at: places.at })
    .from(sql`vector_top_k('places_at', vector32(${'[0, 1]'}), 1) AS k`).leftJoin(places, sql`${places.id} = k.id`)
  assert.deepEqual(nearest, [{ id: 2, at: [0.5, 2] }])
})

test("Mastra's vectors", async () => {
  const vectors = new LibSQLVector({ id: 'vectors', url, authToken })
  // It would fall back to a query without the index.
  vectors.logger.warn = (text, error) => assert.fail(`${text}: ${error}`)
  const indexName = 'memory'
  const nearest = async (more) =>
    (await vectors.query({ indexName, queryVector: [1, 0.1, 0], topK: 1, ...more })).map(({ id }) => id)
  await vectors.createIndex({ indexName, dimension: 3 })
  await vectors.upsert({ indexName, ids: ['a', 'b'], vectors: [[1, 0, 0], [0, 1, 0]], metadata: [{ n: 1 }, { n: 2 }] })
  assert.deepEqual(await nearest({ includeVector: true }), ['a'])
  assert.deepEqual(await nearest({ filter: { n: 2 } }), ['b'])
  await assert.rejects(vectors.upsert({ indexName, vectors: [[1, 0]] }), /expects 3 dimensions but got 2/)
  await vectors.updateVector({ indexName, id: 'a', update: { vector: [0, 0, 1] } })
  assert.deepEqual(await nearest(), ['b'])
  await vectors.deleteVector({ indexName, id: 'b' })
  assert.deepEqual(await vectors.describeIndex({ indexName }), { dimension: 3, count: 1, metric: 'cosine' })
  await vectors.deleteIndex({ indexName })
})

test("Mastra's store", async () => {
  const store = new LibSQLStore({ id: 'store', url, authToken })
  await store.init()
  const memory = await store.getStore('memory')
  const now = new Date()
  await memory.saveThread({ thread: { id: 't', resourceId: 'r', title: 'one', createdAt: now, updatedAt: now } })
  assert.equal((await memory.getThreadById({ threadId: 't' })).title, 'one')
})
