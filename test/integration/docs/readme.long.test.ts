// The README's test, and the cluster and the custom state machine that it links to, unmodified except for the ports
// and a seed.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterEach, expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { read } from '../../unit/docs/references.js'
import { cleanUp, freePorts, killOnCleanUp, root, run } from './samples.js'
import { typedSamplesIn } from './typed-samples.js'

afterEach(cleanUp)

const page = read('README.md').replace('command: fc.nat(),', '$& seed: 1,')

/** Starts a process of the counter on LevelDB, and resolves once it has printed its count. */
async function startServer(cwd: string, id: string) {
  const child = spawn(process.execPath, ['server.mjs', id], { cwd, stdio: ['ignore', 'pipe', 'inherit'] })
  killOnCleanUp(child)
  for await (const line of createInterface({ input: child.stdout })) {
    if (line.startsWith('count: ')) return { id, child, count: Number(line.slice('count: '.length)) }
  }
  throw new Error(`${id} ended without a count`)
}

it('the counter that the README links to counts on three processes with LevelDB and TCP, and counts on after each is killed', async () => {
  const ports = await freePorts(3)
  const cwd = tempDirectory('docs-', { parent: join(root, 'data') })
  const source = read('examples/guides/embed/level-counter.mjs')
  const onFreePorts = source.replaceAll(/\b710([1-3])\b/g, (_, at: string) => String(ports[Number(at) - 1]))
  writeFileSync(join(cwd, 'server.mjs'), onFreePorts)
  const servers = await Promise.all(['a', 'b', 'c'].map((id) => startServer(cwd, id)))
  expect(Math.max(...servers.map(({ count }) => count))).toBe(3)
  const counts: number[] = []
  for (const { id, child } of servers) {
    child.kill('SIGKILL')
    await once(child, 'exit')
    counts.push((await startServer(cwd, id)).count)
  }
  expect(counts).toEqual([4, 5, 6])
}, 180_000)

it("the README's test passes on its counter", async () => {
  expect(await run(typedSamplesIn(page), ['counter.test.mjs'])).toEqual({ code: 0, printed: 'passed\n' })
}, 180_000)

it("the README's test fails with the README's message if the counter reads the clock", async () => {
  const edit = /`([^`\n]+)`[^`]+`([^`\n]*Date\.now[^`\n]*)`[^]*?```text\n([^]*?)```/
  const [, from = '', to = '', message = ''] = edit.exec(page) ?? []
  const { code, printed } = await run(typedSamplesIn(page.replace(from, to)), ['counter.test.mjs'])
  // Times differ between runs, and the README wraps long lines.
  const shapeOf = (text: string) => text.replaceAll(/\d+/g, '0').replaceAll(/\s+/g, ' ').trim()
  expect(code).toBe(1)
  expect(message).toContain('Date.now')
  expect(shapeOf(printed)).toContain(shapeOf(message))
}, 180_000)

it("the guide's custom state machine counts on from its snapshot in LevelDB at each run", async () => {
  const cwd = typedSamplesIn(read('docs/how-to/implement-a-state-machine.md'))
  for (const printed of ['1\n', '2\n', '3\n']) {
    expect(await run(cwd, ['count-a-view.mjs'])).toEqual({ code: 0, printed })
  }
}, 180_000)
