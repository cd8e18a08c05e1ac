// Runs the test, simulation and bug search commands of the tutorial "Learn Raft here" as a reader would type them.
import { once } from 'node:events'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { cleanUp, commandsOf, root, runShell } from './samples.js'

const FOLDER = 'docs/tutorial/learn-raft'
const commands = readdirSync(join(root, FOLDER))
  .flatMap((page) => commandsOf(join(FOLDER, page)))
  .flatMap((block) => block.trim().split('\n'))

afterEach(cleanUp)

describe('Learn Raft here', () => {
  it.each(commands.filter((command) => command.startsWith('npx vitest')))(
    "the tutorial's test command `%s` passes",
    async (command) => {
      expect(await outputOf(command)).toMatch(/Tests +1 passed/)
    },
  )

  it("the tutorial's command `npx vitest run -t TestRaft` runs exactly four tests, and all of them pass", async () => {
    expect(await outputOf('npx vitest run -t TestRaft')).toMatch(/Tests +4 passed \(4\)/)
  }, 360_000)

  it("the tutorial's simulator commands find no safety violation in the library, but do find a violation when a Raft safety rule is disabled", async () => {
    const [sound = '', broken = ''] = ['npm run sim', 'npm run bugs'].map((start) => {
      return commands.find((command) => command.startsWith(start))
    })
    expect(await outputOf(sound)).toMatch(/violations=0/)
    expect(await outputOf(broken)).toMatch(/any-log-may-lead .* leader-completeness/)
  }, 600_000)
})

async function outputOf(command: string): Promise<string> {
  const child = runShell(`NO_COLOR=1 ${command}`, root)
  let printed = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (chunk: Buffer) => {
      printed += chunk.toString()
    })
  }
  const [code] = (await once(child, 'close')) as [number | null]
  expect([code, printed]).toEqual([0, printed])
  return printed
}
