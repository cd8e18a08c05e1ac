// Turns a CPU profile into tables of time spent, by library component and by function. The profile file itself can be
// opened in browser developer tools.
import { readFileSync } from 'node:fs'
import type { Table } from '../report/report.js'
import { type CallFrame, unbundled } from './bundles.js'

/** The part of a `.cpuprofile` that is used here. */
export interface Profile {
  readonly nodes: readonly ProfileNode[]
  readonly samples?: readonly number[] | undefined
  /** Time since the previous sample, in µs. */
  readonly timeDeltas?: readonly number[] | undefined
}

export interface ProfileNode {
  readonly id: number
  readonly callFrame: CallFrame
  readonly children?: readonly number[] | undefined
}

const MAX_FUNCTIONS = 25
const SUMMARY_PARTS = 5
/** Shares below this are omitted from a summary. */
const MIN_SHARE = 0.01
const IDLE = '(idle)'
/** Frames that don't count as work: idle time and the profiler itself. */
const IGNORED = new Set([IDLE, 'node:inspector'])

export function readProfile(file: string): Profile {
  return JSON.parse(readFileSync(file, 'utf8')) as Profile
}

/** Returns tables of each component's and function's share of non-idle time. Functions are charged self time only. */
export function profileTables(profile: Profile): readonly Table[] {
  const { parts, functions, busy } = timesOf(profile)
  const rows = (of: ReadonlyMap<string, number>) => byTime(of).map(([name, time]) => [name, (100 * time) / busy])
  return [
    { title: 'Leader CPU time by component', columns: ['component', '%'], rows: rows(parts), shownIn: 'run' },
    {
      title: 'Leader CPU time by function',
      columns: ['function', '%'],
      rows: rows(functions).slice(0, MAX_FUNCTIONS),
      shownIn: 'run',
    },
  ]
}

/** Maps file path prefixes to categories, for readers who don't know the source. The first match wins. */
const CATEGORIES: readonly (readonly [category: string, ...files: readonly string[]])[] = [
  ['messages between nodes', 'transports/'],
  [
    'the snapshot and its hash',
    'node/snapshots/',
    'stores/files/snapshot-',
    'stores/files/write-behind',
    'state-machine/snapshot-',
  ],
  ['file I/O', 'stores/files/'],
  ['verifying LevelDB files', ...inLevel('table', 'binary-reader', 'snappy', 'crc32c', 'journal', 'manifest')],
  ['the log', 'stores/'],
  ['Raft core', 'core/'],
  ['encoding', 'codec/'],
  ['node driver', 'node/', 'base/timers.js', 'timers.js'],
  ['client protocol', 'resp'],
  ['the state machine', 'state-machine'],
  ['metrics', 'prometheus/', 'metrics/'],
  ['load generator and state machine', 'benchmarks/'],
  ['garbage collection', '(garbage collector)'],
  ['Node itself', '(program)'],
]

/** Returns the path prefixes of the given modules, which parse LevelDB's files. */
function inLevel(...names: readonly string[]): readonly string[] {
  return names.map((name) => `stores/level/${name}.`)
}

export interface Thread {
  /** @defaultValue "the leader's thread" */
  readonly name: string
  /** What the thread waits for when idle, if known. */
  readonly waitsFor: string
}

/** Returns a one-line summary of a thread's utilization and where its time went. */
export function profileSummary(
  profile: Profile,
  { name: thread = "the leader's thread", waitsFor }: Partial<Thread> = {},
): string {
  const { busy, idle } = timesOf(profile)
  const [busyShare, idleShare] = [busy, idle].map((time) => percent(time, busy + idle))
  const much =
    waitsFor === undefined
      ? `is busy ${busyShare} of the time`
      : `waits for ${waitsFor} ${idleShare} of the time and is busy ${busyShare}`
  return `${thread} ${much}, of which ${sharesOf(profile)}`
}

/** Formats the top categories of busy time, largest first. */
export function sharesOf(profile: Profile): string {
  const most = categoryShares(profile)
    .slice(0, SUMMARY_PARTS)
    .filter(([, share]) => share >= MIN_SHARE)
  return most.map(([category, share]) => `${category} ${percent(share, 1)}`).join(', ')
}

/** Returns each category's share of busy time, largest first. The shares add up to 1. */
export function categoryShares(profile: Profile): readonly (readonly [category: string, share: number])[] {
  const { files, busy } = timesOf(profile)
  const categories = new Map<string, number>()
  for (const [name, time] of files) {
    const [category] = CATEGORIES.find(([, ...files]) => files.some((file) => name.startsWith(file))) ?? [name]
    add(categories, category, time)
  }
  return byTime(categories).map(([category, time]) => [category, time / busy])
}

function percent(time: number, of: number): string {
  return `${Math.round((100 * time) / of)} %`
}

function byTime(times: ReadonlyMap<string, number>): readonly (readonly [string, number])[] {
  return [...times].toSorted(([, a], [, b]) => b - a)
}

/** Sums the sample times by component, file and function, in µs. */
function timesOf({ nodes: bundled, samples = [], timeDeltas = [] }: Profile) {
  const nodes = bundled.map((node) => ({ ...node, callFrame: unbundled(node.callFrame) }))
  const callers = new Map(nodes.flatMap((node) => (node.children ?? []).map((child) => [child, node] as const)))
  const named = new Map(nodes.map((node) => [node.id, namesOf(node, callers)]))
  const parts = new Map<string, number>()
  const files = new Map<string, number>()
  const functions = new Map<string, number>()
  let busy = 0
  let idle = 0
  for (const [at, id] of samples.entries()) {
    const names = named.get(id)
    const time = timeDeltas[at] ?? 0
    if (names?.part === IDLE) idle += time
    if (names === undefined || IGNORED.has(names.part)) continue
    busy += time
    add(parts, names.part, time)
    add(files, names.file, time)
    add(functions, names.name, time)
  }
  return { parts, files, functions, busy, idle }
}

function add(times: Map<string, number>, name: string, time: number): void {
  times.set(name, (times.get(name) ?? 0) + time)
}

interface Names {
  readonly part: string
  /** Source file, or the same as `part` if the frame has none. */
  readonly file: string
  readonly name: string
}

/** Attributes time in Node or a dependency to its caller. For example, a socket write is charged to the transport. */
function namesOf(node: ProfileNode, callers: ReadonlyMap<number, ProfileNode>): Names {
  const { functionName, url, lineNumber } = node.callFrame
  if (functionName.startsWith('(')) return { part: functionName, file: functionName, name: functionName }
  const line = lineNumber < 0 ? '' : `:${lineNumber + 1}`
  const own = url === '' ? '' : ` ${shortened(url)}${line}`
  let name = `${functionName || 'anonymous'}${own}`
  let part = 'Node itself'
  let file = 'Node itself'
  for (let caller: ProfileNode | undefined = node; caller !== undefined; caller = callers.get(caller.id)) {
    const from = caller.callFrame.url
    if (from === 'node:inspector') return { part: from, file: from, name }
    if (from === '' || from.startsWith('node:') || from.includes('/node_modules/')) continue
    file = shortened(from)
    part = file.split('/').slice(0, -1).join('/')
    if (caller !== node) name += ` for ${caller.callFrame.functionName || 'anonymous'} ${file}`
    break
  }
  return { part, file, name }
}

/** Returns the file's path relative to its package. */
function shortened(url: string): string {
  const [, inModule] = url.split('/node_modules/')
  if (inModule !== undefined) return inModule
  return url.replace(/^.*\/dist\//, url.includes('/benchmarks/') ? 'benchmarks/' : '')
}
