const { assert, violates, run, url } = require('./check')
const { Sequelize, DataTypes, Op, Transaction } = require('sequelize')

run('sequelize', 'sync, sync({alter: true}), associations, findOrCreate, QueryInterface', async () => {
  const db = new Sequelize(url, { logging: false })
  const Author = db.define('author', { name: { type: DataTypes.STRING(100), allowNull: false, unique: true } })
  const columns = {
    id: { type: DataTypes.UUID, primaryKey: true, defaultValue: DataTypes.UUIDV4 },
    title: { type: DataTypes.TEXT, allowNull: false },
    price: { type: DataTypes.DECIMAL(8, 2), allowNull: false, defaultValue: 0 },
  }
  const Book = db.define('book', columns, { indexes: [{ fields: ['title'] }] })
  Author.hasMany(Book, { onDelete: 'CASCADE' })
  Book.belongsTo(Author)
  await db.sync()
  const author = await Author.create({ name: 'Le Guin', books: [{ title: 'The Dispossessed', price: 9.99 }, { title: "Rocannon's World", price: 5 }] }, { include: Book })
  await Book.increment('price', { by: 1, where: { title: { [Op.like]: 'The %' } } })
  const found = await Author.findOne({ include: { model: Book, where: { price: { [Op.gt]: 1 } } }, order: [[Book, 'price', 'ASC']] })
  assert.deepEqual(found.books.map((b) => b.price), ['5.00', '10.99'])
  await violates('authors_name_key', () => Author.create({ name: 'Le Guin' }))
  await violates('books_authorId_fkey', () => Book.create({ title: 'Nothing', authorId: 77 }))
  await assert.rejects(
    db.transaction(async (transaction) => {
      await Book.destroy({ where: {}, transaction })
      throw new Error('undo')
    }),
    /undo/,
  )

  // findOrCreate inserts through a function in pg_temp, which catches a duplicate key.
  const [butler, isNew] = await Author.findOrCreate({ where: { name: 'Butler' } })
  const [again, isNewAgain] = await Author.findOrCreate({ where: { name: 'Butler' } })
  assert.deepEqual([isNew, isNewAgain, again.id], [true, false, butler.id])
  await assert.rejects(Author.findOrCreate({ where: { id: 77 }, defaults: { name: 'Butler' } }), { fields: { name: 'Butler' } })
  const race = () => Author.findOrCreate({ where: { name: 'Delany' }, isolationLevel: Transaction.ISOLATION_LEVELS.READ_COMMITTED })
  const results = await Promise.all([race(), race(), race()])
  assert.equal(results.filter(([, created]) => created).length, 1)
  assert.equal(new Set(results.map(([row]) => row.id)).size, 1)

  // A later version of the program has one column more, and another that is longer.
  db.define('book', { ...columns, price: { ...columns.price, type: DataTypes.DECIMAL(10, 2) }, isbn: { type: DataTypes.STRING(13), defaultValue: '' } })
  Author.hasMany(db.models.book, { onDelete: 'CASCADE' })
  await db.sync({ alter: true })
  const q = db.getQueryInterface()
  assert.equal((await q.describeTable('books')).isbn.type, 'CHARACTER VARYING(13)')
  assert.equal(await db.models.book.count({ where: { isbn: '' } }), 2)
  await q.addConstraint('books', { type: 'check', name: 'price_ok', fields: ['price'], where: { price: { [Op.gte]: 0 } } })
  await violates('price_ok', () => db.models.book.update({ price: -1 }, { where: {} }))
  await q.removeConstraint('books', 'price_ok')
  await q.removeColumn('books', 'isbn')
  assert.equal((await q.describeTable('books')).isbn, undefined)
  await author.destroy()
  assert.equal(await Book.count(), 0)
  await db.drop()
  await db.close()
})
