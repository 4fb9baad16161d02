// Usage: node payload.js url
// Creates 20 documents with Payload, and updates two fields of each at the same time.

import { sqliteAdapter } from '@payloadcms/db-sqlite'
import { buildConfig, getPayload } from 'payload'

const collection = 'posts'
const payload = await getPayload({ config: buildConfig({
  secret: 'test',
  telemetry: false,
  typescript: { autoGenerate: false },
  db: sqliteAdapter({ client: { url: process.argv[2] }, transactionOptions: {} }),
  collections: [{ slug: collection, fields: [{ name: 'title', type: 'text' }, { name: 'body', type: 'text' }] }],
}) })

for (let i = 0; i < 20; i++) {
  const { id } = await payload.create({ collection, data: { title: 'old', body: 'old' } })
  await Promise.all([{ title: 'new' }, { body: 'new' }].map((data) => payload.update({ collection, id, data })))
}
process.exit()
