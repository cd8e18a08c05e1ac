// Tests one small round of `npm run endurance` on the built package, and a run that must fail.
import { spawn } from 'node:child_process'
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { describe, expect, test } from 'vitest'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

const PROGRAM = fileURLToPath(new URL('../../tools/dist/endurance/endurance-main.js', import.meta.url))
/** The run has deadlines of its own, whose messages say more. */
const TIMEOUT_MS = 1_200_000

async function run(...args: readonly string[]) {
  const directory = tempDirectory()
  const program = spawn(process.execPath, [PROGRAM, '--minutes', '0', '--directory', directory, ...args])
  const exit = new Promise((resolve) => program.on('exit', resolve))
  const [stdout, stderr] = await Promise.all([text(program.stdout), text(program.stderr)])
  return { code: await exit, stdout, stderr, left: readdirSync(directory) }
}

describe.runIf(has('mountNamespace'))('npm run endurance', () => {
  test(
    'a LevelState keeps every value through reboots, a long iterator, a backup, a replaced member, a slow link and large writes',
    async () => {
      const { code, stdout, stderr, left } = await run('--state-mib', '16')
      expect(stdout, stderr).toMatch(/^minutes=\S+ rounds=1 .* violations=0$/m)
      expect(stdout).toMatch(/ largeWrites=3 .* killedWriters=1 .* expiredKeys=[1-9]\d* feedChanges=[1-9]/)
      expect({ code, left }).toEqual({ code: 0, left: [] })
    },
    TIMEOUT_MS,
  )

  test(
    'an endurance run whose library stops a healthy node fails, and names the cause',
    async () => {
      const { code, stdout, stderr } = await run('--state-mib', '8', '--library', failingLibrary())
      expect(stdout, stderr).toMatch(/^violation: loading: [abc] stopped with RAFT_STATE_MACHINE: .*seeded bug/m)
      expect(code).toBe(1)
    },
    TIMEOUT_MS,
  )
})

/** Returns a checkout that exports this library, but with a LevelState whose commands throw. */
function failingLibrary(): string {
  const directory = tempDirectory()
  const files = {
    '.': ['dist/index.js', `export * from '${urlOf('helios-raft')}'`],
    './tcp': ['dist/tcp.js', `export * from '${urlOf('helios-raft/tcp')}'`],
    './wal': ['dist/wal.js', `export * from '${urlOf('helios-raft/wal')}'`],
    './level': ['dist/level-log.js', `export * from '${urlOf('helios-raft/level')}'`],
    './abstract-level': [
      'dist/level.js',
      `import * as level from '${urlOf('helios-raft/abstract-level')}'
      export const { ReplicatedLevel } = level
      export class LevelState extends level.LevelState {
        constructor() {
          super()
          const { apply } = this
          // Spare the entries of format 2, the first of which comes before the load.
          this.apply = (command, context) => {
            if (command.$level?.[0] === 2) return apply(command, context)
            throw new Error('a seeded bug')
          }
        }
      }`,
    ],
  } as const
  mkdirSync(join(directory, 'dist'))
  for (const [file, source] of Object.values(files)) writeFileSync(join(directory, file), source)
  const exports = Object.fromEntries(Object.entries(files).map(([name, [file]]) => [name, `./${file}`]))
  writeFileSync(join(directory, 'package.json'), JSON.stringify({ name: 'helios-raft', type: 'module', exports }))
  return directory
}

function urlOf(name: string): string {
  return pathToFileURL(createRequire(import.meta.url).resolve(name)).href
}
