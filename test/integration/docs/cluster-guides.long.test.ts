// Runs the programs of the helios-raft/cluster guides as a reader would: start them with `helios-raft try`, then kill
// one process.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface, type Interface } from 'node:readline'
import { afterEach, describe, expect, it } from 'vitest'
import { copyOfExamples } from './guide-examples.js'
import { cleanUp, clusterSamplesOf, killOnCleanUp, root, run, samplesOf } from './samples.js'

afterEach(cleanUp)

interface Trial {
  /** Resolves with the process id and the captured groups of the next output line that matches `text`. */
  next(text: RegExp): Promise<readonly string[]>
  type(line: string): void
  /** Resolves with the exit code. */
  end(): Promise<number>
}

function tryOut(directory: string, program: string): Trial {
  const args = [join(root, 'dist/cli/cli-main.js'), 'try', program]
  const child = spawn(process.execPath, args, { cwd: directory, stdio: ['pipe', 'pipe', 'ignore'] })
  killOnCleanUp(child)
  const lines: Interface = createInterface({ input: child.stdout })
  const all = lines[Symbol.asyncIterator]()
  return {
    async next(text) {
      for (;;) {
        const { value, done } = await all.next()
        if (done === true) throw new Error(`${program} ended before it said ${text}`)
        const [, id = '', said = ''] = /^([abc]) \| (.*)$/.exec(String(value)) ?? []
        const match = text.exec(said)
        if (match !== null) return [id, ...match.slice(1)]
      }
    },
    type: (line) => void child.stdin.write(`${line}\n`),
    async end() {
      child.stdin.write('quit\n')
      lines.resume()
      const [code] = (await once(child, 'close')) as [number]
      return code
    },
  }
}

describe('cluster guides', () => {
  it.each(['node-cron.mjs', 'croner.mjs'])(
    'the cron example %s never runs a tick twice, even when the process that ran the job is killed',
    async (program) => {
      const trial = tryOut(copyOfExamples('cron'), program)
      const runs: string[] = []
      for (let count = 0; count < 4; count++) {
        const [id = '', at = ''] = await trial.next(/^bill (.+)$/)
        runs.push(at)
        if (count === 1) trial.type(`kill ${id}`)
      }
      expect(new Set(runs).size).toBe(runs.length)
      await trial.end()
    },
    270_000,
  )

  it('the queue example runs each job in one process, and continues when that process is killed', async () => {
    const trial = tryOut(clusterSamplesOf('docs/how-to/run-jobs-in-the-background.md'), 'mails.mjs')
    const said = /^(\S+) goes to /
    const [first = '', ...jobs] = await trial.next(said)
    const [, second = ''] = await trial.next(said)
    trial.type(`kill ${first}`)
    for (let id = first; id === first;) [id = ''] = await trial.next(said)
    expect([...jobs, second.split('@')[0]]).toEqual(['welcome-ada', 'digest'])
    await trial.end()
  }, 270_000)

  it('the BullMQ example keeps running scheduled jobs after the process that ran them is killed', async () => {
    const trial = tryOut(clusterSamplesOf('docs/how-to/bullmq-without-redis.md'), 'mails.mjs')
    const said = /^digest goes to team@example\.com$/
    await trial.next(said)
    const [first = ''] = await trial.next(said)
    trial.type(`kill ${first}`)
    const later = [await trial.next(said), await trial.next(said)]
    expect(later.flat()).not.toContain(first)
    await trial.end()
  }, 270_000)

  it("when the cluster reference's app.mjs runs as three processes, only one process takes on the task of sending mail", async () => {
    const trial = tryOut(samplesOf('docs/reference/cluster.md'), 'app.mjs')
    const [first] = await trial.next(/this one sends the mail$/)
    expect(await trial.next(/this one sends the mail$/)).toEqual([first])
    expect(await trial.end()).toBe(0)
  }, 270_000)

  it('in the lock sample of the cluster reference, three processes acquire the lock in turn, with increasing fencing tokens', async () => {
    const trial = tryOut(samplesOf('docs/reference/cluster.md'), 'report.mjs')
    const said = /^([abc]) writes the report, with token (\d+)$/
    const reports = [await trial.next(said), await trial.next(said), await trial.next(said)]
    expect(reports.map(([id]) => id).sort()).toEqual(['a', 'b', 'c'])
    const tokens = reports.map(([, , token]) => Number(token))
    expect(tokens).toEqual(tokens.toSorted((one, other) => one - other))
    expect(await trial.end()).toBe(0)
  }, 270_000)

  it('the example limited.mjs lowers the maximum number of jobs to 50,000', async () => {
    const { code, printed } = await run(copyOfExamples('maps'), ['limited.mjs'])
    expect([code, printed]).toEqual([0, expect.stringMatching(/^50000$/m)])
  })

  it("the status page example serves the cluster's status from every process", async () => {
    const trial = tryOut(copyOfExamples('operations', { into: samplesOf('docs/reference/cluster.md') }), 'web.mjs')
    const pages = [await trial.next(/^(http.+)$/), await trial.next(/^(http.+)$/), await trial.next(/^(http.+)$/)]
    for (const [id, address = ''] of pages) {
      const text = await (await fetch(address, { headers: { Accept: 'text/html' } })).text()
      expect(text).toContain(`as ${id} sees it`)
      expect(text).not.toContain('the other members were not asked')
    }
    expect(await trial.end()).toBe(0)
  }, 270_000)
})
