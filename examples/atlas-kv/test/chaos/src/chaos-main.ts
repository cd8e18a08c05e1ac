// `npm run chaos`: runs real Atlas KV nodes under faults and load, and checks the responses that their clients
// received. Logs progress and finishes with key=value lines on stdout. Exits with 0 if all checks pass, 1 if any fails,
// and 2 on a usage error.
import { randomBytes } from 'node:crypto'
import { constants } from 'node:os'
import { UsageError } from '../../../../../test/tools/dist/base/command-line.js'
import { prepareHistories } from '../../../../../test/tools/dist/sim/history-file.js'
import { CHAOS_USAGE, parseChaosArguments } from './chaos-arguments.js'
import { hasPassed, reportOf } from './chaos-report.js'
import { runChaos } from './chaos-run.js'
import { buildEarlierServer, PREVIOUS_RELEASE } from './cluster/earlier-release.js'
import { openRunResources } from './cluster/run-resources.js'
import type { FaultKind } from './faults/plan.js'
import { isIsolated, runIsolated, whyNotIsolated } from './network/isolation.js'

async function main(argv: readonly string[]): Promise<number> {
  const { forMs, seed: given, keeps, wantsProxies, wantsHelp, ...run } = parseChaosArguments(argv)
  if (wantsHelp) {
    console.log(CHAOS_USAGE)
    return 0
  }
  if (run.historiesTo !== null) prepareHistories(run.historiesTo)
  if (!isIsolated() && !wantsProxies) {
    const obstacle = whyNotIsolated()
    if (obstacle === null) return await runIsolated()
    if (process.env['REQUIRE_FACILITIES'] === '1') {
      throw new Error(`REQUIRE_FACILITIES=1 forbids simulating networks and disks, but namespaces fail: ${obstacle}`)
    }
    console.log(
      `no networks and disks of its own here: proxies cut the links, and full disks are simulated (${obstacle})`,
    )
  }
  const earlierProgram = run.kinds.includes('upgrade') ? buildEarlierServer() : null
  const kinds = earlierProgram === null ? withoutUpgrade(run.kinds) : run.kinds
  const hasTls = kinds.includes('certificate')
  const seed = given ?? BigInt(randomBytes(4).readUInt32BE())
  const resources = await openRunResources({ hasPasswords: seed % 2n === 1n, hasTls, isIsolated: isIsolated() })
  exitOnSignal(() => resources.close(keeps))
  const setup = `passwords=${resources.logins.length > 0 ? 'yes' : 'no'} tls=${hasTls ? 'yes' : 'no'}`
  const from = earlierProgram === null ? 'none' : PREVIOUS_RELEASE
  console.log(`seed=${seed} minutes=${Number((forMs / 60_000).toFixed(2))} ${setup} upgradeFrom=${from}`)
  let isSuccess = false
  try {
    const result = await runChaos({ ...run, kinds, seed, forMs, stage: resources, earlierProgram, onLine: console.log })
    isSuccess = hasPassed(result)
    console.log(reportOf(result))
  } finally {
    await resources.close(keeps || !isSuccess)
    if (keeps || !isSuccess) console.log(`seed=${seed}; histories, logs and data are in ${resources.directory}`)
  }
  return isSuccess ? 0 : 1
}

/** @throws UsageError if no kind is left */
function withoutUpgrade(kinds: readonly FaultKind[]): readonly FaultKind[] {
  if (!kinds.includes('upgrade')) return kinds
  const reason = `no rolling upgrade: git can't find commit ${PREVIOUS_RELEASE} here (in a shallow clone, run git fetch --unshallow)`
  const others = kinds.filter((kind) => kind !== 'upgrade')
  if (others.length === 0) throw new UsageError(reason)
  console.log(reason)
  return others
}

/** Cleans up and exits on Ctrl+C, on a signal forwarded by the parent process, or when the parent exits. */
function exitOnSignal(close: () => Promise<void>): void {
  let isEnding = false
  const end = (signal: 'SIGINT' | 'SIGTERM' | 'SIGHUP'): void => {
    if (isEnding) return
    isEnding = true
    console.log(`ended by ${signal}: not judged to the end`)
    void close().finally(() => process.exit(128 + constants.signals[signal]))
  }
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => end(signal))
  process.on('message', end)
  process.on('disconnect', () => end('SIGHUP'))
  // The IPC channel must not keep the process alive.
  process.channel?.unref()
}

try {
  process.exitCode = await main(process.argv.slice(2))
} catch (error) {
  if (!(error instanceof UsageError)) throw error
  console.error(`${error.message}\n${CHAOS_USAGE}`)
  process.exitCode = 2
}
