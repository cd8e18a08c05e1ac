// Installs the package in every supported way: with each package manager, from git, a folder and the tarball, using the
// commands in docs/how-to/install.md. Nodes are run after each install. A git dependency is built on the user's
// machine, which takes a minute or two, so it is always tested with npm, but with pnpm and Yarn only if
// EVERY_INSTALL=1.
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import type { Server } from 'node:http'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { commandLine, extractArchive } from '../../scripts/build/programs.mjs'
import { isEnabled } from '../support/facilities.js'
import { createRepository, serveRepository } from './git-repository.js'
import {
  compile,
  env,
  execute,
  expectNodeToKeepItsState,
  expectReadmeSampleToRun,
  expectThreeNodesInMemory,
  makeDirectory,
  npm,
  pack,
  createProject,
  root,
} from './user-project.js'

const tempRoot = makeDirectory('install')
const tools = join(tempRoot, 'node_modules')
const COMMANDS = {
  npm: commandLine('npm', []).flat(),
  pnpm: [join(tools, 'pnpm/pnpm')],
  'yarn 1': [process.execPath, join(tools, 'yarn/bin/yarn.js')],
  'yarn 4': [process.execPath, join(tools, '@yarnpkg/cli-dist/bin/yarn.js')],
}
const PACKAGES = ['pnpm@12.29.0', 'yarn@1.22.22', '@yarnpkg/cli-dist@4.18.1']

/** Keeps the package managers' downloads and caches in the temporary directory, which is removed afterwards. */
const environment = {
  ...env,
  XDG_DATA_HOME: join(tempRoot, 'data'),
  XDG_CACHE_HOME: join(tempRoot, 'cache'),
  YARN_CACHE_FOLDER: join(tempRoot, 'cache/yarn'),
  YARN_GLOBAL_FOLDER: join(tempRoot, 'data/yarn'),
}

const sources = join(tempRoot, 'helios-raft')
const template = createProject()
const projects = [template]
let server: Server | undefined
let url = ''
let commit = ''
let packed = ''

interface InstallMethod {
  readonly manager: keyof typeof COMMANDS
  readonly from: 'git' | 'a folder' | 'the packed file'
  readonly commands: () => readonly (readonly string[])[]
}

const allowed = ['--allow-build=classic-level', '--allow-build=msgpackr-extract']
/** By default, Yarn 4 creates no node_modules, which these tests read. */
const nodeModules = ['config', 'set', 'nodeLinker', 'node-modules']
const INSTALL_METHODS: readonly InstallMethod[] = [
  { manager: 'npm', from: 'git', commands: () => [['install', '--allow-git=root', `git+file://${sources}`]] },
  { manager: 'npm', from: 'a folder', commands: () => [['install', root]] },
  { manager: 'npm', from: 'the packed file', commands: () => [['install', packed]] },
  {
    manager: 'pnpm',
    from: 'git',
    commands: () => [['add', `--allow-build=helios-raft@git+${url}#${commit}`, ...allowed, `git+${url}#${commit}`]],
  },
  { manager: 'pnpm', from: 'a folder', commands: () => [['add', root]] },
  { manager: 'pnpm', from: 'the packed file', commands: () => [['add', ...allowed, packed]] },
  { manager: 'yarn 1', from: 'a folder', commands: () => [['add', `link:${root}`]] },
  { manager: 'yarn 1', from: 'the packed file', commands: () => [['add', packed]] },
  {
    manager: 'yarn 4',
    from: 'git',
    commands: () => [
      nodeModules,
      ['config', 'set', 'approvedGitRepositories', '--json', JSON.stringify([url])],
      ['add', `helios-raft@git+${url}`],
    ],
  },
  { manager: 'yarn 4', from: 'a folder', commands: () => [nodeModules, ['add', `helios-raft@link:${root}`]] },
  { manager: 'yarn 4', from: 'the packed file', commands: () => [nodeModules, ['add', `helios-raft@${packed}`]] },
]

const isWanted = ({ manager, from }: InstallMethod): boolean =>
  from !== 'git' || manager === 'npm' || isEnabled('EVERY_INSTALL')

/** Returns a copy of the compiled user project, with nothing installed. */
function copyProject(): string {
  const project = makeDirectory('user')
  projects.push(project)
  cpSync(template, project, { recursive: true })
  return project
}

function expectSameFilesAsPacked(project: string): void {
  extractArchive(readFileSync(packed), project)
  const filesIn = (folder: string): string[] => readdirSync(folder, { recursive: true, encoding: 'utf8' }).sort()
  expect(filesIn(join(project, 'node_modules/helios-raft'))).toEqual(filesIn(join(project, 'package')))
}

beforeAll(async () => {
  mkdirSync(sources)
  commit = await createRepository(sources)
  ;({ server, url } = await serveRepository(sources))
  packed = await pack(tempRoot)
  // pnpm's install script puts its binary in place, and npm 12 runs only approved ones.
  writeFileSync(join(tempRoot, 'package.json'), JSON.stringify({ allowScripts: { pnpm: true } }))
  await npm(['install', '--no-audit', '--no-fund', '--loglevel=error', '--prefix', tempRoot, ...PACKAGES], tempRoot)
  expect(await compile(template, 'tsconfig.json', { options: ['--noCheck'] })).toBe('')
}, 600_000)

afterAll(() => {
  server?.close()
  for (const directory of [tempRoot, ...projects]) rmSync(directory, { recursive: true, force: true })
}, 600_000)

describe('installing the package', () => {
  it.each(INSTALL_METHODS.filter(isWanted))(
    'the package can be installed with $manager from $from, and the installed copy runs Raft nodes',
    async ({ manager, from, commands }) => {
      const project = copyProject()
      const [command = '', ...first] = COMMANDS[manager]
      for (const args of commands()) {
        await execute(command, [...first, ...args], { cwd: project, env: environment, maxBuffer: 2 ** 26 })
      }
      if (manager === 'npm' && from === 'git') expectSameFilesAsPacked(project)
      await expectReadmeSampleToRun(project)
      await expectThreeNodesInMemory(project)
      await expectNodeToKeepItsState(project, 'level')
    },
    600_000,
  )
})
