// `npm start`: the three-node cluster of the quick start, in the foreground. A killed node stays down and the others
// keep running; all of them exit with this process.
import { join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseFlags, wantsHelp } from './config/flags.js'
import { STORE_FLAG, storeOf } from './config/store.js'
import { lineWriter, makeNonBlocking } from './log/line-writer.js'
import { oneLine } from './log/one-line.js'
import { exitWith } from './server/program.js'
import { nodeFlags, QUICK_START } from './tools/local-cluster.js'
import { clientLines, secure, SECURE_FLAG } from './tools/local-security.js'
import { NodeProcess } from './tools/node-process.js'

const NAME = 'cluster'
const DIRECTORY = join('data', 'cluster')
/** The server script. It is spawned directly, so that the printed pid is the server's own. */
const SERVER = relative('', fileURLToPath(new URL('../bin/helios-atlasd.js', import.meta.url)))
/** How often this process checks whether its parent still runs. */
const PARENT_CHECK_MS = 1_000

/** A stalled terminal must not keep this process from stopping the nodes. */
const write = lineWriter(makeNonBlocking(process.stdout), ({ lines }) =>
  lineOf('', `${lines} lines dropped: the terminal was blocked for too long`),
)

interface Running {
  readonly id: string
  readonly node: NodeProcess
}

async function main(): Promise<void> {
  if (wantsHelp(process.argv.slice(2))) {
    process.stdout.write(
      `npm start: three nodes of Atlas KV in the foreground, data in ${DIRECTORY}; -- --store wal|level: where new nodes keep the log; --secure: TLS on every port, and a password\n`,
    )
    return
  }
  const flags = parseFlags(process.argv.slice(2), [SECURE_FLAG, STORE_FLAG])
  const store = storeOf(flags, process.env)
  const ids = QUICK_START.map(({ id }) => id)
  const security = flags.get(SECURE_FLAG.name) === 'true' ? await secure(DIRECTORY, ids) : null
  const cluster = { nodes: QUICK_START, directory: DIRECTORY, store, security }
  print('', `three nodes, data in ${DIRECTORY}; redis-cli -p ${QUICK_START.map(({ resp }) => resp).join(', -p ')}`)
  print('', `see it in a browser: ${security === null ? 'http' : 'https'}://127.0.0.1:${QUICK_START[0]?.http}/`)
  if (security === null) print('', `status: curl http://127.0.0.1:${QUICK_START[0]?.http}/admin/status`)
  else for (const line of clientLines(QUICK_START[0] ?? { resp: 0, http: 0 }, security)) print('', line)
  print('', 'Ctrl+C ends all of them')
  const running = QUICK_START.map((spec): Running => {
    const args = nodeFlags(spec, cluster)
    return { id: spec.id, node: new NodeProcess({ args, onLine: (line) => print(spec.id, line) }) }
  })
  print('', `kill -9 one of them: ${running.map(({ id, node }) => `${id} is ${node.pid}`).join(', ')}`)
  let ending = false
  const end = async (status: number): Promise<void> => {
    if (ending) return
    ending = true
    await Promise.all(running.map(({ node }) => node.end()))
    process.exit(status)
  }
  const onExit = (id: string, exit: { readonly code: number | null; readonly signal: string | null }): void => {
    if (ending) return
    // A node that exits with an error has failed to start or lost its disk. Stop the whole cluster, so that the user
    // notices.
    if (exit.code !== null && exit.code !== 0) {
      print('', `${id} ended with status ${exit.code}; ending the others`)
      void end(1)
      return
    }
    const left = running.filter(({ node }) => !node.hasExited).length
    const fate = left >= 2 ? 'the others keep running' : 'without a majority, reads and writes fail'
    print('', `${id} ended${exit.signal === null ? '' : ` by ${exit.signal}`} and stays down; ${fate}`)
    const spec = QUICK_START.find((each) => each.id === id)
    if (spec !== undefined) print('', `again: node ${SERVER} ${nodeFlags(spec, cluster).join(' ')}`)
    if (running.every(({ node }) => node.hasExited)) void end(1)
  }
  for (const { id, node } of running) void node.exited.then((exit) => onExit(id, exit))
  followParent(() => void end(0))
  let signals = 0
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      signals += 1
      if (signals > 1) killAll(running)
      else void end(0)
    })
  }
}

/** Kills all nodes and exits immediately. Used on a second signal. */
function killAll(running: readonly Running[]): void {
  for (const { node } of running) void node.kill()
  process.exit(1)
}

/**
 * Calls `onGone` when the parent process exits, detected by a change of ppid. npm can be killed without forwarding a
 * signal.
 */
function followParent(onGone: () => void): void {
  const parent = process.ppid
  setInterval(() => {
    if (process.ppid !== parent) onGone()
  }, PARENT_CHECK_MS).unref()
  process.stdout.on('error', onGone)
}

function print(source: string, line: string): void {
  write(lineOf(source, line), source === '' || isWarning(line))
}

/** Returns whether the line is a warning or an error, in any of the node's log formats. */
function isWarning(line: string): boolean {
  return /\[(WARN|ERROR)\]|\blevel"?[=:]"?(warn|error)\b/.test(line)
}

function lineOf(source: string, line: string): string {
  return `${(source || NAME).padEnd(7)} | ${oneLine(line)}\n`
}

main().catch((error: unknown) => exitWith(NAME, error))
