// Starts and stops the three quick-start nodes as background processes, and shows their status. Called by
// scripts/start-cluster.sh and the related scripts. The nodes use the same ports and data as `npm start`, which runs
// the cluster in the foreground.
import { join } from 'node:path'
import { resolveAtlasctlOptions } from './config/atlasctl-options.js'
import { quote, wantsHelp } from './config/flags.js'
import { UsageError } from './config/usage-error.js'
import { exitWith } from './server/program.js'
import { BackgroundNode } from './tools/background-node.js'
import { QUICK_START } from './tools/local-cluster.js'
import { runOperatorCommand } from './tools/operator.js'

const NAME = 'cluster'
const DIRECTORY = join('data', 'cluster')
const USAGE = 'start, stop or status'

const nodes = QUICK_START.map((spec) => ({ ...spec, process: new BackgroundNode(spec, DIRECTORY) }))

async function main(): Promise<void> {
  const [action = '', ...rest] = process.argv.slice(2)
  if (wantsHelp(process.argv.slice(2))) {
    return print(`${NAME}: ${USAGE} three nodes of Atlas KV on this machine, data in ${DIRECTORY}`)
  }
  if (rest.length > 0) throw new UsageError(`unexpected argument ${quote(rest[0] ?? '')}`)
  if (action === 'start') return start()
  if (action === 'stop') return stop()
  if (action === 'status') return status()
  throw new UsageError(`${action === '' ? 'an action is needed' : `unknown action ${quote(action)}`}: ${USAGE}`)
}

/** Starts the nodes that are not already running. */
async function start(): Promise<void> {
  const pids = await Promise.all(nodes.map(({ process: node }) => node.start()))
  for (const [at, { id, resp, http, process: node }] of nodes.entries()) {
    print(`${id} runs, process ${pids[at]}: redis-cli -p ${resp}, http://127.0.0.1:${http}, log in ${node.log}`)
  }
}

async function stop(): Promise<void> {
  const hadRun = await Promise.all(nodes.map(({ process: node }) => node.stop()))
  for (const [at, { id }] of nodes.entries()) print(`${id} ${hadRun[at] === true ? 'has ended' : "didn't run"}`)
}

/** Prints the output of `atlasctl status` for the first running node. */
async function status(): Promise<void> {
  const pids = await Promise.all(nodes.map(({ process: node }) => node.runningPid()))
  const one = nodes.find((_, at) => pids[at] !== null)
  if (one === undefined) {
    print('no node is running: start-cluster starts them')
    process.exitCode = 1
    return
  }
  const command = resolveAtlasctlOptions(['status', '--addr', `127.0.0.1:${one.http}`], {})
  if (typeof command === 'string' || command.command !== 'status') {
    throw new Error('atlasctl status did not parse as a command')
  }
  const { text, isHealthy } = await runOperatorCommand(command)
  print(text)
  if (!isHealthy) process.exitCode = 1
}

function print(line: string): void {
  process.stdout.write(`${line}\n`)
}

main().catch((error: unknown) => exitWith(NAME, error))
