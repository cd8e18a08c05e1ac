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

test("under Node's permission model, which forbids fsync, walStorage fails to open and names the flag", async () => {
  const flags = ['--permission', '--allow-fs-read=*', '--allow-fs-write=*', '--allow-net']
  await expect(run(process.execPath, [...flags, ...script(OPEN)])).rejects.toMatchObject({
    stderr: expect.stringContaining('run without --permission'),
  })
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
