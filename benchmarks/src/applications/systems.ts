// The systems that an application can run on, and the third-party packages that some of them need.
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { ClusterOptions } from 'helios-raft/cluster'
import { commandLine } from '../../../scripts/build/programs.mjs'
import { UsageError } from '../base/command-line.js'
import { type Build, buildsOf, THIS_CHECKOUT } from '../cluster/checkouts.js'
import { memberAddresses } from '../cluster/member.js'
import type { Sandbox } from '../cluster/sandbox.js'
import type { Progress } from '../measure/rounds.js'
import type { Ratio } from '../measure/turns.js'
import { prepareServer, type ServerName, type ServerStore, serverVersion } from './servers.js'

const IMPORTER = 'helios-import.mjs'

interface Definition {
  readonly title: string
  /** What the system runs on: a helios-raft cluster of this many members, or the named server. */
  readonly runsOn: number | ServerName
  readonly needsPackages: boolean
}

const DEFINITIONS = {
  queue1: { title: '`cluster.queue` in one process', runsOn: 1, needsPackages: false },
  queue3: { title: '`cluster.queue` in three processes', runsOn: 3, needsPackages: false },
  bullmq1: { title: 'BullMQ on this library in one process', runsOn: 1, needsPackages: true },
  bullmq3: { title: 'BullMQ on this library in three processes', runsOn: 3, needsPackages: true },
  helios: { title: 'this library in three processes', runsOn: 3, needsPackages: false },
  redis: { title: 'Redis with `appendfsync always`', runsOn: 'redis', needsPackages: true },
  everysec: { title: 'Redis with `appendfsync everysec`', runsOn: 'everysec', needsPackages: true },
  postgres: { title: 'PostgreSQL', runsOn: 'postgres', needsPackages: true },
} satisfies Readonly<Record<string, Definition>>

export type SystemName = keyof typeof DEFINITIONS

export interface System extends Definition, Build {
  readonly kind: SystemName
  /** The folder of the third-party packages, if the system needs them. */
  readonly packages: string | undefined
}

type Store = ServerStore | { readonly cluster: ClusterOptions }

/** What an application's process needs to connect to its system. */
export interface Connection extends Pick<System, 'checkout' | 'packages'> {
  readonly store: Store
}

interface Selection {
  readonly checkouts: readonly string[]
  readonly directory: string
  readonly packages: string
}

/**
 * Returns the systems listed in `names`, together with notes that describe them for the report. Each helios-raft system
 * appears once per measured checkout of this repository. Installs the packages in `wanted` if a system needs
 * third-party packages.
 * @throws UsageError if a checkout or a server is missing
 */
export function selectSystems(
  { names, wanted }: { readonly names: readonly SystemName[]; readonly wanted: readonly string[] },
  options: Selection,
  progress: Progress,
): { readonly systems: readonly System[]; readonly notes: readonly string[] } {
  if (process.platform !== 'linux') throw new UsageError('this benchmark reads /proc, so it needs Linux')
  const folder = resolve(options.packages === '' ? join(options.directory, 'packages') : options.packages)
  const kinds = [...new Set(names)]
  const systems = kinds.flatMap((kind) => {
    const definition: Definition = DEFINITIONS[kind]
    const builds = buildsOf(kind, typeof definition.runsOn === 'number' ? options.checkouts : [])
    const packages = definition.needsPackages ? folder : undefined
    return builds.map((build) => ({ ...definition, ...build, kind, packages }))
  })
  const versions = new Set(systems.flatMap(({ runsOn }) => (typeof runsOn === 'number' ? [] : serverVersion(runsOn))))
  const installed = systems.some(({ needsPackages }) => needsPackages) ? install(folder, wanted, progress) : []
  const legend = kinds.map((kind) => `${kind}: ${DEFINITIONS[kind].title}`)
  return { systems, notes: [`${[...legend, ...versions, ...installed].join('; ')}.`] }
}

/**
 * Returns the pairs of systems to compare: each system against each baseline, and this checkout against the other
 * checkouts.
 */
export function ratiosOf(systems: readonly System[], baselines: readonly SystemName[]): readonly Ratio[] {
  const compared = systems.filter(({ kind }) => !baselines.includes(kind))
  const toBaselines = systems
    .filter(({ kind }) => baselines.includes(kind))
    .flatMap((baseline) => compared.map(({ name }): Ratio => [name, baseline.name]))
  const others = systems.filter(({ checkout }) => checkout !== THIS_CHECKOUT)
  return [...toBaselines, ...others.map(({ kind, name }): Ratio => [kind, name])]
}

/**
 * Returns connection settings. For a helios-raft system, there is one set for each cluster member. For Redis or
 * PostgreSQL, this starts the server and returns `clients` sets.
 */
export async function connectionsTo(system: System, sandbox: Sandbox, clients: number): Promise<readonly Connection[]> {
  const { runsOn, checkout, packages } = system
  if (typeof runsOn === 'number') {
    const members = await memberAddresses(runsOn)
    const { directory } = sandbox
    return Object.keys(members).map((id) => ({ checkout, packages, store: { cluster: { id, members, directory } } }))
  }
  const { store, start } = await prepareServer(runsOn, sandbox)
  await start()
  return Array.from({ length: clients }, () => ({ checkout, packages, store }))
}

/** Imports a third-party package from the folder in which it was installed for the benchmark. */
export async function importPackage(folder: string | undefined, name: string) {
  // oxlint-disable-next-line helios/layers -- these packages are installed for a run, outside the project
  return (await import(pathToFileURL(join(String(folder), IMPORTER)).href)).default(name)
}

/** Installs the packages into `folder` unless all are there already, and returns the installed versions. */
function install(folder: string, packages: readonly string[], progress: Progress): readonly string[] {
  const names = packages.map((each) => each.slice(0, each.lastIndexOf('@')))
  const manifestOf = (name: string) => join(folder, 'node_modules', name, 'package.json')
  if (!names.every((name) => existsSync(manifestOf(name)))) {
    progress(`installing ${packages.join(', ')}`)
    mkdirSync(folder, { recursive: true })
    if (!existsSync(join(folder, 'package.json'))) writeFileSync(join(folder, 'package.json'), '{}')
    const flags = ['--no-audit', '--no-fund', '--silent', '--save-exact']
    execFileSync(...commandLine('npm', ['install', ...flags, ...packages]), { cwd: folder, stdio: 'inherit' })
  }
  // Node resolves packages relative to the importing module, so write a module that does the importing into the install
  // folder.
  writeFileSync(join(folder, IMPORTER), 'export default (name) => import(name)\n')
  return names.map((name) => `${name} ${JSON.parse(readFileSync(manifestOf(name), 'utf8')).version}`)
}
