#!/usr/bin/env node
// The `helios-raft` program. `try` runs several copies of a program as one cluster on this machine, and `vote` the third
// member of a cluster of two servers. The other commands are for operators.
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'
import { textOf } from '../base/errors.js'
import { EXIT } from './command.js'
import { commandFirst } from './command-first.js'
import { isCommand, runCommand } from './run-command.js'
import { withoutCredentials } from './stray-credentials.js'
import { standardOutput } from './terminal.js'
import { argumentsOf, HELP, type TryArguments } from './try-out/arguments.js'
import { ChildProcesses } from './try-out/child-processes.js'
import { VOTE_HELP, type VoteArguments, voteArgumentsOf } from './try-out/vote-arguments.js'

const PARENT_POLL_MS = 250

const OVERVIEW = `Usage: helios-raft COMMAND [ARGUMENT...]

  try PROGRAM               run three copies of a program as one cluster on this machine
  vote                      run a third voter for two servers
  certs                     create or renew the certificates of a cluster

For running nodes that serve adminHandler:
  status                    show the members, and what is wrong
  members ACTION            list, add, update, remove, promote, demote, exclude or readmit
  transfer-leader [ID]      move leadership to another voter
  snapshot                  make a member take a snapshot
  backup FILE               save a backup

For a stopped node or a backup:
  inspect DIRECTORY         show what a node has stored
  verify DIRECTORY|BACKUP   look for damage
  dump DIRECTORY            print log entries
  export DIRECTORY|BACKUP   print a plain state or a Level database as JSON lines
  restore BACKUP DIRECTORY  create a new cluster from a backup
  recover DIRECTORY         continue with one survivor after a majority is lost

Each command has --help. --version prints the version.`

const given = commandFirst(process.argv.slice(2))
const [name, ...args] = given
if (process.argv[2] === '--version') {
  const { version } = createRequire(import.meta.url)('helios-raft/package.json') as { readonly version: string }
  console.log(`helios-raft ${version}`)
} else if (isCommand(name)) {
  process.exitCode = await runCommand(name, args, {
    stdout: standardOutput(),
    stderr: process.stderr,
    signal: untilSignal(),
  })
  // Output that a stalled reader hasn't taken would keep the process alive.
  if (process.exitCode === EXIT.interrupted) process.exit()
} else {
  await runMembers()
}

/** Returns a signal that lets a command remove its temporary files. A second Ctrl+C ends the process immediately. */
function untilSignal(): AbortSignal {
  const abort = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.once(signal, () => abort.abort())
  onShellGone(() => abort.abort())
  return abort.signal
}

async function runMembers(): Promise<void> {
  const [help, asked] =
    name === 'vote' ? [VOTE_HELP, voteArgumentsOf(args)] : [name === 'try' ? HELP : OVERVIEW, argumentsOf(given)]
  if ('problem' in asked) {
    console.error(`${withoutCredentials(asked.problem, process.argv.slice(2))}\n\n${help}`)
    process.exitCode = 2
  } else if ('help' in asked) {
    console.log(help)
  } else {
    try {
      if ('options' in asked) await vote(asked)
      else process.exitCode = await runTrial(asked)
    } catch (error) {
      console.error(textOf(error))
      process.exitCode = 1
    }
  }
}

async function runTrial(options: TryArguments): Promise<number> {
  const copies = new ChildProcesses(options)
  const end = (): void => void copies.end()
  process.on('SIGINT', end)
  process.on('SIGTERM', end)
  // Also shut down on SIGHUP, which is sent when the terminal is closed.
  process.on('SIGHUP', end)
  onShellGone(end)
  const input = createInterface({ input: process.stdin })
  input.on('line', (line) => copies.runCommand(line.trim()))
  try {
    return await copies.run()
  } finally {
    input.close()
  }
}

async function vote({ options }: VoteArguments): Promise<void> {
  // Import lazily, because only the `vote` command needs to load the Raft library.
  const { runTiebreaker } = await import('../cluster/tiebreaker.js')
  onShellGone(() => process.kill(process.pid, 'SIGTERM'))
  await runTiebreaker(options, (line) => console.log(line))
}

/**
 * Calls `then` when the parent shell exits. npx and npm run commands in a shell that exits on a signal without
 * forwarding it, which would leave this process orphaned.
 */
function onShellGone(then: () => void): void {
  if (process.env['npm_lifecycle_event'] === undefined) return
  const parent = process.ppid
  const timer = setInterval(() => {
    if (process.ppid === parent) return
    clearInterval(timer)
    then()
  }, PARENT_POLL_MS)
  timer.unref()
}
