const { assert, run, nodeURLs, until } = require('./check')
const worker = require('graphile-worker')

run('graphile-worker', '300 jobs once each by workers at three nodes; retry, serial queue, job key, cleanup', async () => {
  const errors = []
  const logger = new worker.Logger(() => (level, message) => level === 'error' && !message.includes('on purpose') && errors.push(message))
  const utils = await worker.makeWorkerUtils({ connectionString: nodeURLs[0], logger })
  await utils.migrate()
  await utils.addJob('mail', { n: -1 }, { jobKey: 'replaced' })
  await utils.addJob('mail', { n: 0 }, { jobKey: 'replaced' })

  const all = [...Array(300).keys()]
  const done = []
  let serial = 0
  const taskList = {
    async mail({ n }, { job }) {
      if (n === 7 && job.attempts === 1) throw new Error('on purpose')
      if (job.job_queue_id) {
        assert.equal(++serial, 1)
        await new Promise((resolve) => setTimeout(resolve, 5))
        serial--
      }
      done.push(n)
    },
  }
  const runners = []
  for (const connectionString of nodeURLs) runners.push(await worker.run({ connectionString, logger, taskList, concurrency: 3, crontab: '0 0 1 1 * mail' }))
  await Promise.all(all.slice(1).map((n) => runners[n % runners.length].addJob('mail', { n }, n % 10 ? {} : { queueName: 'serial' })))
  await until(async () => errors.length || (await utils.withPgClient((c) => c.query('select from graphile_worker.jobs'))).rowCount === 0)
  for (const runner of runners) await runner.stop()
  assert.deepEqual(errors, [])
  assert.deepEqual(done.sort((a, b) => a - b), all)
  await utils.cleanup({ tasks: ['GC_JOB_QUEUES', 'GC_TASK_IDENTIFIERS', 'DELETE_PERMAFAILED_JOBS'] })
  await utils.release()
})
