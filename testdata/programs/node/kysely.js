const { assert, violates, run, url } = require('./check')
const { Kysely, PostgresDialect, sql } = require('kysely')
const { Migrator, NO_MIGRATIONS } = require('kysely/migration')
const { Pool } = require('pg')

const migrations = {
  '1_shop': {
    async up(db) {
      await db.schema
        .createTable('authors')
        .addColumn('id', 'integer', (c) => c.primaryKey().generatedAlwaysAsIdentity())
        .addColumn('name', 'varchar(100)', (c) => c.notNull())
        .addUniqueConstraint('authors_name', ['name'])
        .execute()
      await db.schema
        .createTable('books')
        .addColumn('id', 'serial', (c) => c.primaryKey())
        .addColumn('author_id', 'integer', (c) => c.notNull().references('authors.id').onDelete('cascade'))
        .addColumn('title', 'text', (c) => c.notNull())
        .addColumn('price', 'numeric(8, 2)', (c) => c.notNull().defaultTo(0))
        .addColumn('at', 'timestamptz', (c) => c.defaultTo(sql`now()`))
        .addCheckConstraint('price_ok', sql`price >= 0`)
        .execute()
      await db.schema.createIndex('books_title').on('books').expression(sql`lower(title)`).execute()
    },
    async down(db) {
      await db.schema.dropTable('books').execute()
      await db.schema.dropTable('authors').execute()
    },
  },
  '2_isbn': {
    up: (db) => db.schema.alterTable('books').addColumn('isbn', 'varchar(13)', (c) => c.unique()).alterColumn('title', (c) => c.setDataType('varchar(200)')).execute(),
    down: (db) => db.schema.alterTable('books').dropColumn('isbn').execute(),
  },
}

run('kysely', 'Migrator up, down and latest; joins, upsert, introspection', async () => {
  const db = new Kysely({ dialect: new PostgresDialect({ pool: new Pool({ connectionString: url }) }) })
  const migrator = new Migrator({ db, provider: { getMigrations: async () => migrations } })
  const migrate = async (step, ...args) => {
    const { error, results } = await migrator[step](...args)
    if (error) throw error
    return results.length
  }
  assert.equal(await migrate('migrateUp'), 1)
  const { id } = await db.insertInto('authors').values({ name: 'Le Guin' }).returning('id').executeTakeFirstOrThrow()
  await db.insertInto('books').values([{ author_id: id, title: 'The Dispossessed', price: 9.99 }, { author_id: id, title: "Rocannon's World", price: 5 }]).execute()
  await db.updateTable('books').set((e) => ({ price: e('price', '+', 1) })).where('title', 'like', 'The %').execute()
  const rows = await db.selectFrom('books').innerJoin('authors', 'authors.id', 'author_id').select(['name', 'price']).orderBy('price').execute()
  assert.deepEqual(rows, [{ name: 'Le Guin', price: '5.00' }, { name: 'Le Guin', price: '10.99' }])
  await violates('price_ok', () => db.updateTable('books').set({ price: -1 }).execute())
  await violates('authors_name', () => db.insertInto('authors').values({ name: 'Le Guin' }).execute())
  await violates('books_author_id_fkey', () => db.insertInto('books').values({ author_id: 77, title: 'Nothing' }).execute())
  await db.insertInto('authors').values({ name: 'Le Guin' }).onConflict((c) => c.constraint('authors_name').doNothing()).execute()

  assert.equal(await migrate('migrateToLatest'), 1)
  const columns = async () => (await db.introspection.getTables()).find((t) => t.name === 'books').columns.map((c) => c.name)
  assert.ok((await columns()).includes('isbn'))
  assert.equal(await migrate('migrateDown'), 1)
  assert.ok(!(await columns()).includes('isbn'))
  await db.deleteFrom('authors').where('id', '=', id).execute()
  assert.equal((await db.selectFrom('books').selectAll().execute()).length, 0)
  assert.equal(await migrate('migrateTo', NO_MIGRATIONS), 1)
  await db.destroy()
})
