// What the programs of this folder share.
const assert = require('node:assert/strict')

// violates asserts that an action fails by a constraint. Libraries wrap the driver's error.
async function violates(constraint, action) {
  await assert.rejects(action, (e) => {
    const found = [e, e.original, e.driverError, e.cause].map((x) => x?.constraint)
    return found.includes(constraint) || assert.fail(`${e}: expected a violation of ${constraint}`)
  })
}

// run runs a program and prints the version of a package and what has worked.
function run(name, worked, main) {
  main().then(
    () => console.log(`${require(`./node_modules/${name}/package.json`).version}: ${worked}`),
    (e) => {
      console.error(e)
      process.exit(1)
    },
  )
}

module.exports = { assert, violates, run, url: process.env.DATABASE_URL }


// nodeURLs has the address of the database at each node.
module.exports.nodeURLs = (process.env.PGPORTS || process.env.PGPORT).split(' ').map((port) => Object.assign(new URL(module.exports.url), { port }).href)

// until waits for a condition, for at most a minute.
module.exports.until = async (holds) => {
  for (let i = 0; !(await holds()); i++) {
    assert.ok(i < 600, `still false: ${holds}`)
    await new Promise((resolve) => setTimeout(resolve, 100))
  }
}
