// The query builders Kysely and Knex.

import { test } from 'node:test'
import assert from 'node:assert/strict'
import Dialect from '@libsql/knex-libsql'
import { LibsqlDialect } from '@libsql/kysely-libsql'
import knex from 'knex'
import { Kysely, Migrator, sql } from 'kysely'
import { authToken, url } from './server.js'

test('Kysely: schema, insert, transaction, introspection', async () => {
  const db = new Kysely({ dialect: new LibsqlDialect({ url, authToken }) })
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
  const db = knex({ client: Dialect, connection: { filename: url + (authToken ? '?authToken=' + authToken : '') }, useNullAsDefault: true })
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
  const kysely = new Kysely({ dialect: new LibsqlDialect({ url, authToken }) })
  const db = knex({ client: Dialect, connection: { filename: url + (authToken ? '?authToken=' + authToken : '') }, useNullAsDefault: true })
  await db.schema.createTable('counter', (t) => t.integer('n'))
  await db('counter').insert({ n: 0 })
  try {
    await assert.rejects(kysely.transaction().execute(async (trx) => {
      const { n } = await trx.selectFrom('counter').select('n').executeTakeFirst()
      await db('counter').increment('n', 10)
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
