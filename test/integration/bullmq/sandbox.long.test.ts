// Tests a sandboxed BullMQ processor that, by mistake, imports the module that opens the cluster.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { cleanUp, freePorts, root, run } from '../docs/samples.js'

afterEach(cleanUp)

it.each([false, true])(
  'a sandboxed BullMQ processor that opens the cluster again fails immediately with an error that names the cause (useWorkerThreads: %s)',
  async (useWorkerThreads) => {
    const directory = tempDirectory('sandbox-', { parent: join(root, 'data') })
    const [port] = await freePorts(1)
    const files = {
      'cluster.mjs': `import { setDefaultBackendFactory } from 'bullmq'
import { bullmqBackend } from 'helios-raft/bullmq'
import { openCluster } from 'helios-raft/cluster'
export const cluster = await openCluster({ id: 'a', members: { a: '127.0.0.1:${port}' }, directory: 'data', aliveMs: 600_000 })
setDefaultBackendFactory(bullmqBackend(cluster))`,
      'processor.mjs': "import './cluster.mjs'\nexport default () => 1",
      'main.mjs': `import { resolve } from 'node:path'
import { Queue, Worker } from 'bullmq'
import './cluster.mjs'
const worker = new Worker('mails', resolve('processor.mjs'), { connection: {}, useWorkerThreads: ${useWorkerThreads} })
worker.on('failed', (job, { message }) => process.stdout.write(message, () => process.exit(0)))
await new Queue('mails', { connection: {} }).add('mail', 1)`,
    }
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text)
    expect((await run(directory, ['main.mjs'])).printed).toContain(
      'openCluster was called in a sandboxed BullMQ processor',
    )
  },
)
