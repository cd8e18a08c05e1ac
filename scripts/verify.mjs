// `npm run verify`: runs the command that backs each guarantee in the README, in sequence, and prints one line for
// each. Exits with 1 if any fails.
import { spawn } from 'node:child_process'
import { constants } from 'node:os'
import { fileURLToPath } from 'node:url'
import { commandLine } from './build/programs.mjs'
import { guaranteesOf } from './guarantees.mjs'

const root = fileURLToPath(new URL('..', import.meta.url))
const USAGE = `usage: npm run verify [-- --list]
  runs the command behind each guarantee of the README; --list prints them`
/** Number of output lines shown for a failed command. */
const SHOWN_LINES = 30

let running = null
let signalled = null
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  process.on(signal, () => {
    signalled = signal
    running?.kill(signal)
  })
}

/** Runs a command and resolves with its exit code and output lines. */
function run(command) {
  const [program, ...args] = command.split(' ')
  return new Promise((resolve, reject) => {
    let printed = ''
    running = spawn(...commandLine(program, args), { cwd: root, stdio: ['ignore', 'pipe', 'pipe'] })
    for (const stream of [running.stdout, running.stderr]) stream.on('data', (chunk) => (printed += chunk))
    running.once('error', reject)
    running.once('close', (code) => resolve({ code, lines: printed.trimEnd().split('\n') }))
  })
}

function shownTime(ms) {
  const seconds = Math.round(ms / 1000)
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`
}

async function verify(guarantees) {
  const startedMs = performance.now()
  let broken = 0
  for (const { guarantee, command } of guarantees) {
    const beganMs = performance.now()
    const { code, lines } = await run(command)
    if (signalled !== null) process.exit(128 + constants.signals[signalled])
    const time = shownTime(performance.now() - beganMs).padStart(5)
    console.log(`${code === 0 ? '✓' : '✗'} ${time}  ${guarantee}\n         ${command}: ${lines.at(-1)}`)
    if (code === 0) continue
    broken += 1
    console.log(lines.slice(-SHOWN_LINES).join('\n'))
  }
  const total = shownTime(performance.now() - startedMs)
  console.log(`\n${guarantees.length - broken} of ${guarantees.length} guarantees hold, shown in ${total}`)
  return broken === 0 ? 0 : 1
}

const args = process.argv.slice(2)
const guarantees = guaranteesOf(root)
if (args.length === 0) process.exitCode = await verify(guarantees)
else if (args.length === 1 && args[0] === '--list') {
  for (const { guarantee, command } of guarantees) console.log(`${command.padEnd(44)} ${guarantee}`)
} else {
  const isHelp = ['--help', '-h'].includes(args[0])
  console[isHelp ? 'log' : 'error'](isHelp ? USAGE : `verify doesn't know ${args.join(' ')}\n${USAGE}`)
  process.exitCode = isHelp ? 0 : 2
}
