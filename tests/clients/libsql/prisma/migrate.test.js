// Prisma's migrations. Its schema engine runs as WebAssembly, and reaches the node through the adapter.

import { test } from 'node:test'
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { PrismaLibSql } from '@prisma/adapter-libsql'
import { bindMigrationAwareSqlAdapterFactory } from '@prisma/driver-adapter-utils'
import * as bindings from '@prisma/schema-engine-wasm/schema_engine_bg'
import { createClient } from '@libsql/client'
import { authToken, url } from './server.js'

const code = readFileSync(new URL('schema_engine_bg.wasm', import.meta.resolve('@prisma/schema-engine-wasm')))
const { instance } = await WebAssembly.instantiate(code, { './schema_engine_bg.js': bindings })
bindings.__wbg_set_wasm(instance.exports)

const schema = (author) => `
datasource db {
  provider = "sqlite"
}
model Author {
  id    Int    @id @default(autoincrement())
  ${author}
  books Book[]
}
model Book {
  id       Int    @id
  author   Author @relation(fields: [authorId], references: [id], onDelete: Cascade)
  authorId Int
}`
// SQLite cannot make a column required, so the second migration rebuilds the table.
const versions = [schema('name String?'), schema('name String @default("unknown")')]
const filters = { externalTables: [], externalEnums: [] }
const target = (content) => content ? { tag: 'schemaDatamodel', files: [{ path: 'schema.prisma', content }] } : { tag: 'empty' }

/** Migrates a database with rows in it, as `prisma migrate diff` and a script do. Returns what it has then. */
async function outcome(place) {
  const adapter = new PrismaLibSql(place)
  const engine = await bindings.SchemaEngine.new({ datamodels: [['schema.prisma', versions[0]]] }, () => {},
    bindMigrationAwareSqlAdapterFactory(adapter))
  const db = createClient(place)
  const migrate = async (from, to) => {
    const { stdout } = await engine.diff({ from: target(from), to: target(to), script: true, exitCode: false, filters })
    await db.executeMultiple(stdout)
    return stdout
  }
  await migrate(null, versions[0])
  await db.executeMultiple(`INSERT INTO Author VALUES(1, 'ann'), (2, NULL); INSERT INTO Book VALUES(1, 1), (2, 1), (3, 2)`)
  assert.match(await migrate(versions[0], versions[1]), /DROP TABLE "Author"/)
  assert.equal((await db.execute('SELECT count(*) AS n FROM Book')).rows[0].n, 3)
  await assert.rejects(db.execute('INSERT INTO Book VALUES(4, 9)'), /FOREIGN KEY constraint failed/)
  await db.execute("DELETE FROM Author WHERE name = 'unknown'")
  const sources = ['Author', 'Book', "pragma_table_info('Author')", "pragma_foreign_key_list('Book')", "pragma_foreign_key_check('Book')"]
  const results = await db.batch(sources.map((source) => `SELECT * FROM ${source}`))
  db.close()
  return results.map(({ rows }) => rows.map((row) => Array.from(row)))
}

test('a migration rebuilds a table that others refer to, as on SQLite', async (t) => {
  const folder = mkdtempSync(`${tmpdir()}/prisma-`)
  t.after(() => rmSync(folder, { recursive: true }))
  assert.deepEqual(await outcome({ url, authToken }), await outcome({ url: `file:${folder}/plain.db` }))
})
