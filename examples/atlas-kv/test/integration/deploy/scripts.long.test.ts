// Tests the scripts that start, stop and show the status of three background nodes, and the Makefile.
import { cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterEach, expect, it } from 'vitest'
import { cleanUp } from '../atlas-process.js'
import { has } from '../../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../../test/support/temp-directory.js'
import { deployFolder, Machine, Network, programFolder, stopMachines } from './machine.js'

const ATLAS = dirname(deployFolder)
const ACTIONS = ['start', 'stop', 'status']

let machine: Machine | undefined
const script = (action: string): readonly string[] => [`/project/examples/atlas-kv/scripts/${action}-cluster.sh`]

function machineWithProject(): Machine {
  const network = new Network(tempDirectory())
  const project = join(network.directory, 'project')
  // The scripts store data in the project that contains them, so run them from a copy.
  mkdirSync(join(project, 'examples/atlas-kv'), { recursive: true })
  cpSync(join(ATLAS, 'scripts'), join(project, 'examples/atlas-kv/scripts'), { recursive: true })
  symlinkSync(programFolder, join(project, 'examples/atlas-kv/bin'))
  return new Machine({ network, name: 'here', folders: { '/project': project } })
}

afterEach(async () => {
  await machine?.run(script('stop'))
  machine = undefined
  await stopMachines()
  await cleanUp()
})

it.runIf(has('linux'))(
  'the cluster scripts start, report on and stop the nodes, and start only those that are not running',
  async () => {
    machine = machineWithProject()
    expect((await machine.run(script('status'))).code).toBe(1)
    const { code, output } = await machine.run(script('start'))
    expect(code, output).toBe(0)
    expect(await machine.redis('SET', 'k', 'v')).toBe('OK')
    const status = await machine.run(script('status'))
    expect(status).toMatchObject({ code: 0, output: expect.stringContaining('All commit indices match') as string })

    const [, pid] = /^node-1 runs, process (\d+):/m.exec(output) ?? []
    process.kill(Number(pid), 'SIGKILL')
    expect((await machine.run(script('status'))).code).toBe(1)
    const again = await machine.run(script('start'))
    const lines = (text: string): readonly string[] => text.trimEnd().split('\n')
    expect(lines(again.output).slice(1)).toEqual(lines(output).slice(1))
    expect(again.output).not.toContain(`process ${pid}:`)

    expect(await machine.run(script('stop'))).toEqual({
      code: 0,
      output: 'node-1 has ended\nnode-2 has ended\nnode-3 has ended\n',
    })
    expect((await machine.run(script('stop'))).output).toContain("node-1 didn't run")
  },
  270_000,
)

it('each cluster script has a .sh and a .bat version', () => {
  const files = ACTIONS.flatMap((action) => [`${action}-cluster.bat`, `${action}-cluster.sh`])
  const forShells = readdirSync(join(ATLAS, 'scripts')).filter((name) => !name.endsWith('.mjs'))
  expect(forShells.toSorted()).toEqual(files.toSorted())
  for (const action of ACTIONS) {
    const text = readFileSync(join(ATLAS, `scripts/${action}-cluster.bat`), 'utf8')
    expect(text).toContain(`node examples\\atlas-kv\\bin\\cluster-control.js ${action} %*`)
  }
})

it('each Makefile target calls one existing npm script', () => {
  const makefile = readFileSync(join(ATLAS, 'Makefile'), 'utf8')
  const { scripts } = JSON.parse(readFileSync(join(ATLAS, '../../package.json'), 'utf8')) as {
    readonly scripts: Readonly<Record<string, string>>
  }
  const rules = [...makefile.matchAll(/^([\w-]+):\n((?:\t.*\n?)*)/gm)].map(([, target = '', recipe = '']) => {
    const [, name = ''] = /^\t\$\(NPM\) (?:run )?([\w:-]+)[^\n]*\n?$/.exec(recipe) ?? []
    expect(scripts, target).toHaveProperty([name])
    return target
  })
  expect(rules).toEqual(expect.arrayContaining(['build', 'start-cluster', 'test', 'test-chaos', 'benchmark']))
})
