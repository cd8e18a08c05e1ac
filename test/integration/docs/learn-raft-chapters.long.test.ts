// Tests the tutorial "Learn Raft here": its programs print the documented output, and every command and playground
// scene that it mentions exists. The commands that run tests are covered by learn-raft.long.test.ts.
import { once } from 'node:events'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { recordRun } from '../../unit/docs/check-report.js'
import { cleanUp, commandsOf, freePorts, root, run, samplesOf, runShell } from './samples.js'

const FOLDER = 'docs/tutorial/learn-raft'
const pages = readdirSync(join(root, FOLDER)).map((name) => join(FOLDER, name))
const MODEL_CHECK = 'npm run modelcheck -- '

afterEach(cleanUp)

describe('Learn Raft here', () => {
  it.each([
    ['1-elections.md', 'election.mjs'],
    ['2-log.md', 'log.mjs'],
    ['4-in-practice.md', 'try-store.mjs'],
  ])('tutorial chapter %s: %s prints the documented output', async (name, program) => {
    const page = join(FOLDER, name)
    const [expected] = textsOf(page)
    const { code, printed } = await run(samplesOf(page), [program])
    expect([code, shapeOf(printed)]).toEqual([0, shapeOf(expected ?? '')])
  })

  it("the simulation in the tutorial's last chapter detects a store whose restore is a no-op", async () => {
    const directory = samplesOf(join(FOLDER, '4-in-practice.md'))
    const script = readFileSync(join(directory, 'try-store.mjs'), 'utf8').replace(
      'stateMachine: createStore',
      'stateMachine: () => Object.assign(createStore(), { async restore() {} })',
    )
    const { code, printed } = await run(directory, ['--input-type=module', '--eval', script])
    expect([code, printed]).toEqual([
      1,
      expect.stringMatching(
        /^all three .*\ntwo nodes .*\n[^]*SimulationFailure: n\d: the snapshot of \d+ has other content/,
      ),
    ])
  })

  it("the key-value store from the Raft tutorial's last chapter works as the state machine in the first-cluster tutorial's program", async () => {
    const page = join(FOLDER, '4-in-practice.md')
    const directory = samplesOf(page)
    samplesOf('docs/tutorial/first-cluster.md', directory)
    const [ownRun = ''] = /^async function run[^]*?^}$/m.exec(readFileSync(join(root, page), 'utf8')) ?? []
    // One process alone is enough here.
    const [port] = await freePorts(1)
    const program = readFileSync(join(directory, 'node.mjs'), 'utf8')
      .replaceAll('stock', 'store')
      .replaceAll('Stock', 'Store')
      .replace(/^async function run[^]*?^}$/m, () => ownRun)
      .replace(/a: '.*', b: .*, c: .* }/, `a: '127.0.0.1:${port}' }`)
    writeFileSync(join(directory, 'node.mjs'), program)
    const child = runShell(
      "printf '%s\\n' 'set colour red' 'set colour blue' 'get colour' 'delete colour' | node node.mjs a",
      directory,
    )
    let printed = ''
    child.stdout?.on('data', (chunk: Buffer) => {
      printed += chunk.toString()
    })
    expect(await once(child, 'close')).toEqual([0, null])
    expect(printed.split('\n').filter((line) => !line.startsWith('a is '))).toEqual(['null', 'red', 'blue', 'blue', ''])
    recordRun(page, `${ownRun}\n`)
  })

  it.each(['2-log.md', '3-safety.md'])(
    'tutorial chapter %s: with a Raft safety rule disabled, the model checker finds the documented violation',
    async (name) => {
      const page = join(FOLDER, name)
      const command = commandsOf(page).find((text) => text.startsWith(MODEL_CHECK)) ?? ''
      const words = command.trim().slice(MODEL_CHECK.length).split(' ')
      const { code, printed } = await run(root, ['test/tools/dist/models/model-check-main.js', ...words])
      expect(code).toBe(1)
      for (const line of shapeOf(textsOf(page).at(-1) ?? '')) expect(shapeOf(printed)).toContain(line)
    },
  )

  it('every script, test, command and playground scene that the tutorial mentions exists', () => {
    const text = pages.map((page) => readFileSync(join(root, page), 'utf8')).join('\n')
    const all = (pattern: RegExp): readonly string[] => [...text.matchAll(pattern)].map(([, name = '']) => name)
    const scripts = all(/test\/scenarios\/scripts\.test\.ts -t ([\w-]+)/g)
    expect(scripts.filter((name) => !existsSync(join(root, `test/scenarios/${name}.txt`)))).toEqual([])
    const tests = readFileSync(join(root, 'test/learn-raft/four-tests.test.ts'), 'utf8')
    expect(all(/\b(TestRaft\w+)/g).filter((name) => !tests.includes(`test('${name}:`))).toEqual([])
    const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { scripts: Record<string, string> }
    expect(all(/npm run (\w+)/g).filter((name) => !(name in manifest.scripts))).toEqual([])
    const playground = readFileSync(join(root, 'docs/how-to/use-the-playground.md'), 'utf8')
    const scenes = all(/(#scene=[\w-]+)/g)
    expect(scenes.filter((scene) => !playground.includes(`\`${scene}\``))).toEqual([])
    expect([scripts.length, scenes.length]).not.toContain(0)
  })
})

function textsOf(page: string): readonly string[] {
  return [...readFileSync(join(root, page), 'utf8').matchAll(/```text\n([^]*?)```/g)].map(([, text = '']) => text)
}

/**
 * Returns the lines with numbers and node ids masked, because a later version may draw different timeouts and elect
 * another node.
 */
function shapeOf(text: string): readonly string[] {
  const lines = text.trim().split('\n')
  return lines
    .map((line) => line.replace(/\bn\d\b|\b[abc] (?=leads|and)|\b[abc] (?=both)/g, 'N ').replace(/\d+/g, '0'))
    .sort()
}
