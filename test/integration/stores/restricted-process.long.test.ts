// walStorage in processes that restrict what its threads and file calls may do.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import { has } from '../../support/facilities.js'
import { tempDirectory } from '../../support/temp-directory.js'

const run = promisify(execFile)
const WAL = new URL('../../../dist/stores/wal/index.js', import.meta.url).href
const OPEN = `
  const { walStorage } = await import('${WAL}')
  const { logStore } = walStorage({ directory: process.argv[1] + '/node', segmentBytes: 4096 })
  await logStore.open()
`
const script = (source: string) => ['--input-type=module', '-e', source, tempDirectory('helios-restricted-')]

test("walStorage opens under Node's permission model, in the versions that allow any sync", async ({ skip }) => {
  const model = process.allowedNodeEnvironmentFlags.has('--permission') ? '--permission' : '--experimental-permission'
  const net = process.allowedNodeEnvironmentFlags.has('--allow-net') ? ['--allow-net'] : []
  const source = `
    const handle = await (await import('node:fs/promises')).open(process.argv[1] + '/probe', 'w')
    await handle.sync().then(() => handle.close(), () => process.exit())
    ${OPEN}
    await logStore.close()
    console.log('ok')
  `
  const flags = [model, '--allow-fs-read=*', '--allow-fs-write=*', ...net]
  const { stdout } = await run(process.execPath, [...flags, ...script(source)])
  skip(stdout === '', 'this Node.js allows no sync under its permission model')
  expect(stdout).toBe('ok\n')
})

test.runIf(has('linux'))(
  'under ulimit -v, walStorage starts no thread, which could abort the process, and names the limit in a warning',
  { timeout: 60_000 },
  async () => {
    const source = `
      process.on('worker', () => process.exit(1))
      ${OPEN}
      const warning = () => logStore.storePlace.warnings.find((text) => text.includes('threads'))
      const { pbkdf2 } = await import('node:crypto')
      const hash = () => warning() === undefined && pbkdf2('a', 'b', 300_000, 32, 'sha256', hash)
      for (let count = 0; count < 8; count++) hash()
      while (warning() === undefined) await logStore.storePlace.space()
      console.log(warning())
      await logStore.close()
    `
    const limited = ['-c', 'ulimit -v 1000000000 && exec "$@"', 'sh', process.execPath]
    const { stdout } = await run('sh', [...limited, ...script(source)])
    expect(stdout).toContain('ulimit -v limits the address space')
  },
)
