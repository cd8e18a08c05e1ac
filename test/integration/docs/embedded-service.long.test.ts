// Type-checks and runs the typed service of the embedding guide with the guide's own command lines, unmodified except
// for the ports.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { read } from '../../unit/docs/references.js'
import { embeddedService } from './embedded-service.js'
import { cleanUp, root, run } from './samples.js'

afterEach(cleanUp)

it('the TypeScript service of the embedding guide replicates writes, admits a fourth process, recovers from disk, and reports a lost quorum', async () => {
  const { call, start, stop, printed } = await embeddedService()
  await start('a', 'b', 'c')
  expect(await call('a', 'POST', '/ann/5')).toEqual({ ok: true, balance: 5 })
  for (const refused of ['/ann/-7', '/ann/five', '/ann']) {
    expect(await call('b', 'POST', refused)).toEqual({ ok: false })
  }
  await start('d')
  expect(await call('d', 'GET', '/ann')).toEqual({ balance: 5 })

  await stop('SIGKILL', 'a', 'b', 'c', 'd')
  await start('a', 'b', 'c', 'd')
  expect(await call('d', 'POST', '/ann/2')).toEqual({ ok: true, balance: 7 })
  expect(printed.join('')).not.toContain('bootstrap list')

  expect(await stop('SIGTERM', 'a', 'b', 'c')).toEqual([0, 0, 0])
  expect(await call('d', 'POST', '/ann/1')).toMatchObject({ code: expect.stringMatching(/^RAFT_/) })
  expect(await stop('SIGINT', 'd')).toEqual([0])
}, 180_000)

const TYPED_PAGES = ['README.md', 'docs/how-to/embed.md', 'docs/how-to/implement-a-state-machine.md']

it.each(TYPED_PAGES.flatMap((page) => ['typescript', 'typescript-native'].map((compiler) => ({ page, compiler }))))(
  "the embedding guide's type-check commands accept the typed samples of $page in a new folder, with $compiler",
  async ({ page, compiler }) => {
    const cwd = tempDirectory('docs-', { parent: join(root, 'data') })
    const samples = [...read(page).matchAll(/```ts\n(\/\/ (\S+\.mts)\n[^]*?)```/g)]
    for (const [, code = '', name = ''] of samples) writeFileSync(join(cwd, name), code)
    const tsc = (flags: string) => run(cwd, [join(root, 'node_modules', compiler, 'bin/tsc'), ...flags.split(' ')])
    const [init = '', check = ''] = [...read('docs/how-to/embed.md').matchAll(/`npx tsc ([^`]+)`/g)].map(
      ([, flags]) => flags,
    )
    expect(await tsc(init)).toMatchObject({ code: 0 })
    const { code, printed } = await tsc(`${check} --listFiles`)
    expect(code, printed).toBe(0)
    expect(samples.length).toBeGreaterThan(1)
    for (const [, , name] of samples) expect(printed).toContain(name)
  },
  120_000,
)
