// The query builders Kysely and Knex.

import { test } from 'node:test'
import assert from 'node:assert/strict'
import Dialect from '@libsql/knex-libsql'
import { LibsqlDialect } from '@libsql/kysely-libsql'
import knex from 'knex'
import { Kysely, sql } from 'kysely'
import { Migrator } from 'kysely/migration'
import { authToken, outwaitTransactions, socketUrls, url, writePastLock } from './server.js'

const openKysely = (at = url) => new Kysely({ dialect: new LibsqlDialect({ url: at, authToken }) })
const openKnex = () => knex({ client: Dialect, connection: { filename: url + (authToken ? '?authToken=' + authToken : '') }, useNullAsDefault: true })

test('Kysely: schema, insert, transaction, introspection', async () => {
  const db = openKysely()
  const provider = { getMigrations: async () => ({ a: { up: async (k) => {
    await k.schema.createTable('pets').addColumn('id', 'integer', (c) => c.primaryKey()).addColumn('name', 'text', (c) => c.notNull().unique()).execute()
    await k.schema.createTable('toys').addColumn('pet', 'integer', (c) => c.references('pets.id').notNull()).addColumn('name', 'text').execute()
  } } }) }
  const { error } = await new Migrator({ db, provider }).migrateToLatest()
  assert.equal(error, undefined)
  await db.transaction().execute(async (trx) => {
    const { id } = await trx.insertInto('pets').values({ name: 'rex' }).returning('id').executeTakeFirstOrThrow()
    await trx.insertInto('toys').values([{ pet: id, name: 'ball' }, { pet: id, name: 'bone' }]).execute()
  })
  await assert.rejects(db.transaction().execute(async (trx) => { await trx.deleteFrom('toys').execute(); throw new Error('no'); }), /no/)
  const rows = await db.selectFrom('pets').innerJoin('toys', 'toys.pet', 'pets.id').select(['pets.name', 'toys.name as toy']).orderBy('toy').execute()
  assert.deepEqual(rows.map((r) => ({ ...r })), [{ name: 'rex', toy: 'ball' }, { name: 'rex', toy: 'bone' }])
  const r = await db.insertInto('pets').values({ name: 'tom' }).executeTakeFirst()
  assert.equal(r.insertId, 2n)
  assert.ok((await db.introspection.getTables()).some((t) => t.name === 'toys'))
  await assert.rejects(db.insertInto('pets').values({ name: 'tom' }).execute(), { code: 'SQLITE_CONSTRAINT' })
  await sql`select 1`.execute(db)
  await db.destroy()
})

test('Knex: schema, transactions, a change of a column', async () => {
  const db = openKnex()
  await db.schema.createTable('cars', (t) => { t.increments('id'); t.string('name').unique(); })
  await db.schema.createTable('wheels', (t) => { t.increments('id'); t.integer('car').references('cars.id').onDelete('CASCADE'); t.string('place'); })
  await db.transaction(async (trx) => {
    const [car] = await trx('cars').insert({ name: 'mini' })
    await trx('wheels').insert([{ car, place: 'front' }, { car, place: 'back' }])
  })
  await assert.rejects(db.transaction(async (trx) => { await trx('wheels').del(); throw new Error('no'); }), /no/)
  assert.equal((await db('wheels').join('cars', 'cars.id', 'wheels.car').select('cars.name', 'place')).length, 2)
  await assert.rejects(db('cars').insert({ name: 'mini' }), /UNIQUE constraint failed/)
  await db.schema.alterTable('cars', (t) => t.text('name').notNullable().alter())
  assert.equal((await db('cars').columnInfo()).name.nullable, false)
  assert.equal((await db('wheels')).length, 2)
  await db.destroy()
})

test('a conflict is an error of both, and both go on', async () => {
  const kysely = openKysely()
  const db = openKnex()
  await db.schema.createTable('counter', (t) => t.integer('n'))
  await db('counter').insert({ n: 0 })
  try {
    await assert.rejects(kysely.transaction().execute(async (trx) => {
      const { n } = await trx.selectFrom('counter').select('n').executeTakeFirst()
      await writePastLock('UPDATE counter SET n = n + 10')
      await trx.updateTable('counter').set({ n: n + 1 }).execute()
    }), { code: 'SQLITE_BUSY' })
    await assert.rejects(db.transaction(async (trx) => {
      const { n } = await trx('counter').first()
      await sql`UPDATE counter SET n = n + 10`.execute(kysely)
      await trx('counter').update({ n: n + 1 })
    }), /database is locked/)
    assert.equal((await db.transaction((trx) => trx('counter').first())).n, 20)
  } finally {
    await db.destroy()
  }
})

test('Knex goes on after a transaction has expired', async (t) => {
  const db = openKnex()
  t.after(() => db.destroy())
  await db.schema.createTable('naps', (table) => table.integer('n'))
  await assert.rejects(db.transaction(async (trx) => {
    await trx('naps').insert({ n: 1 })
    await outwaitTransactions()
    await trx('naps').insert({ n: 2 })
  }), { code: 'STREAM_EXPIRED' })
  await db.transaction((trx) => trx('naps').insert({ n: 3 }))
  assert.deepEqual(await db('naps').pluck('n'), [3])
})

for (const [name, at, refusal] of [['http', url, /no-fk/], ['no_fk', `${url}/no-fk/`],
  ['ws', socketUrls[0], /no-fk/], ['ws_no_fk', `${socketUrls[0]}/no-fk/`]]) {
  test(`Kysely: a migration that rebuilds a table ${refusal ? 'is refused' : 'keeps the rows that refer to it'}: ${name}`, async (t) => {
    const db = openKysely(at)
    t.after(() => db.destroy())
    const run = async (...statements) => { for (const each of statements) await sql.raw(each).execute(db) }
    const [parents, children] = [`parents_${name}`, `children_${name}`]
    await run(`CREATE TABLE ${parents}(id INTEGER PRIMARY KEY)`, `INSERT INTO ${parents} VALUES(1)`,
      `CREATE TABLE ${children}(parent REFERENCES ${parents} ON DELETE CASCADE)`, `INSERT INTO ${children} VALUES(1), (1)`)
    const rebuild = run('PRAGMA foreign_keys=OFF', 'CREATE TABLE rebuilt(id INTEGER PRIMARY KEY, name)',
      `INSERT INTO rebuilt SELECT id, 'ann' FROM ${parents}`, `DROP TABLE ${parents}`,
      `ALTER TABLE rebuilt RENAME TO ${parents}`, 'PRAGMA foreign_keys=ON')
    await (refusal ? assert.rejects(rebuild, refusal) : rebuild)
    assert.equal((await db.selectFrom(children).innerJoin(parents, 'id', 'parent').selectAll().execute()).length, 2)
    if (refusal) await assert.rejects(run(`INSERT INTO ${children} VALUES(9)`), /FOREIGN KEY constraint failed/)
  })
}
