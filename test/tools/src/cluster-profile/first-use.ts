// The last step of a `cluster` run that began on an older release. One process is upgraded, in some runs rolled back,
// and then killed. The others are upgraded and add the first job, which needs a higher state version. If the killed
// process was rolled back, the state version must not rise. Otherwise the job must be accepted.
import { QUEUES_VERSION } from '../../../../dist/cluster/state/versions.js'
import type { Cluster } from '../../../../dist/cluster/types.js'
import type { NodeId } from '../../../../dist/core/types.js'
import { textOf } from '../../../../dist/base/errors.js'
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { healAll } from '../../../../dist/testing/liveness/liveness.js'
import type { Application } from './application.js'
import type { LayerCluster } from './recovery.js'

/** Time allowed for the first job, in election timeouts and on top of `aliveMs`. */
const FIRST_JOB_TIMEOUTS = 30

/** The release that simulated processes run when they start. */
export interface Program {
  /** To simulate an older release, the newest state version that it supports. Undefined for the current release. */
  version: number | undefined
}

interface FirstUseOptions {
  readonly cluster: LayerCluster
  readonly application: Application
  readonly random: SimulationRandom
  readonly aliveMs: number
  readonly electionTimeoutMs: number
  readonly program: Program
  /** The `Cluster` object of each process, from its most recent start. */
  readonly apis: ReadonlyMap<NodeId, Cluster>
}

export async function checkFirstUse(options: FirstUseOptions): Promise<void> {
  const { cluster, random, program } = options
  const gone = random.pick(cluster.ids)
  const survivors = cluster.ids.filter((id) => id !== gone)
  const isRolledBack = random.chance(0.5)
  for (const version of isRolledBack ? [undefined, 1] : [undefined]) {
    program.version = version
    await restart(options, [gone], cluster.ids)
  }
  program.version = undefined
  cluster.inject({ type: 'crash', node: gone })
  await takeSnapshots(options, survivors)
  await restart(options, survivors, survivors)
  if (cluster.invariants.violation !== null) return
  const problem = await addFirstJob(options, random.pick(survivors))
  const version = cluster.invariants.configurations.newest?.configuration.stateVersion ?? 1
  if (isRolledBack && version >= QUEUES_VERSION) {
    cluster.invariants.fail(
      'announced-version',
      `the version rose to ${version}, but ${gone} last ran an older release`,
    )
  } else if (!isRolledBack && problem !== null) {
    cluster.invariants.fail('announced-version', `the first job waits for ${gone}, which ran this release: ${problem}`)
  }
  healAll(cluster)
}

/**
 * Makes the processes take snapshots, so that a restart doesn't replay the entries in which the killed process
 * announced its supported versions.
 */
async function takeSnapshots({ cluster, apis, aliveMs }: FirstUseOptions, ids: readonly NodeId[]): Promise<void> {
  for (const id of ids) {
    void apis
      .get(id)
      ?.node.takeSnapshot()
      .catch(() => {})
  }
  await cluster.run(cluster.nowMs + aliveMs, () => false)
}

/** Restarts the processes in `ids`, and waits until all processes in `running` serve requests. */
async function restart(
  { cluster, application }: FirstUseOptions,
  ids: readonly NodeId[],
  running: readonly NodeId[],
): Promise<void> {
  for (const node of ids) cluster.inject({ type: 'crash', node })
  for (const node of ids) cluster.inject({ type: 'restart', node })
  await application.expectService(running, `${ids.join()} restarted`)
}

/** Adds the cluster's first job, and returns why the job wasn't accepted, or null if it was. */
async function addFirstJob(options: FirstUseOptions, id: NodeId): Promise<string | null> {
  const { cluster, apis, aliveMs, electionTimeoutMs } = options
  const timeoutMs = aliveMs + FIRST_JOB_TIMEOUTS * electionTimeoutMs
  let problem: string | null | undefined
  apis
    .get(id)
    ?.queue('first')
    .add('job', { timeoutMs })
    .then(
      () => (problem = null),
      (error: unknown) => (problem = textOf(error)),
    )
  await cluster.run(cluster.nowMs + timeoutMs, () => problem !== undefined)
  return problem === undefined ? 'it got no answer' : problem
}
