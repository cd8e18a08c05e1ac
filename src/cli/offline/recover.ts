// `helios-raft recover`: shows what continuing with one survivor would keep and lose and, on request, makes it the only
// voter (H50). It refuses whatever it can't check without the application's state machine, because once a survivor has
// taken over, no other can be used instead.
import { basename, resolve } from 'node:path'
import type { MemberSpec } from '../../core/types.js'
import { isRaftError } from '../../base/errors.js'
import { damageText } from '../../node/failures/failures.js'
import { type KnownCommit, readKnownCommit } from '../../node/failures/markers.js'
import { ABANDONED } from '../../node/identity/store-identity.js'
import { type RecoveredCluster, recoverInterruptibly } from '../../node/recovery/recover-cluster.js'
import { CommandError, EXIT, parseArguments, UsageError } from '../command.js'
import type { Terminal } from '../terminal.js'
import { carryOut, soleMember } from './plan.js'
import { standInFor, stateLine, type StateSummary, statesIn, verifyStates } from './states.js'
import { asDamage, findNode, type StoppedNode, storageOf, withNode } from './stopped-node.js'
import { identityLine, markerLines, membersText, type NodeSummary, summaryOf } from './summary.js'

export const HELP: string = `Usage: helios-raft recover DIRECTORY [OPTION...]

A last resort after a majority of the disks is permanently lost: makes a stopped survivor the only voter. Writes that only the lost
nodes had are gone. Without --yes, it only checks the survivor and shows what it would keep and lose.

  --address HOST:PORT   where the others will reach it (default: its stored address)
  --id ID               its node id, if the directory is too old to record that
  --yes                 do it
  --json                report as JSON`

const FLAGS = ['address', 'id', 'yes', 'json'] as const
const COMPLETE_LOG_NOTE =
  '. The log is complete, so recoverCluster with your state machine may accept this node if that state is missing or old'

interface Survivor {
  readonly summary: NodeSummary
  readonly member: MemberSpec
  readonly states: readonly StateSummary[]
  readonly knownCommit: KnownCommit | undefined
}

export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const { flags, operands } = parseArguments(args, FLAGS, ['DIRECTORY'])
  const found = await findNode(operands.DIRECTORY)
  const survivor = await withNode(found, terminal, (node) => examine(node, flags, terminal)).catch((error: unknown) => {
    throw unusable(damageText(asDamage(error)))
  })
  const { summary, member, states } = survivor
  const recover = (dryRun: boolean): Promise<RecoveredCluster> => {
    terminal.begin(dryRun ? 'checking the log and the snapshot' : 'recovering')
    const stateMachine = standInFor(states.map(({ name }) => name))
    const options = { ...storageOf(found), member, stateMachine, dryRun }
    return recoverInterruptibly(options, () => terminal.advance(0)).catch((error: unknown) => {
      throw unusable(damageText((asDamage(error).cause ?? error) as Error))
    })
  }
  const kept = await recover(true)
  const isReplayed = summary.snapshot !== null && kept.snapshotIndex === 0
  const plan = {
    directory: found.directory,
    facts: { ...found, member, ...kept, states, markers: summary.markers },
    lines: [
      `${found.directory}: store ${found.store}`,
      identityLine(summary),
      `members: ${membersText(kept.previous)}`,
      `last term ${kept.lastTerm}, last index ${kept.lastIndex}, snapshot ${kept.snapshotIndex}`,
      ...(isReplayed ? ['the snapshot is damaged, but the log holds everything that was in it'] : []),
      ...states.map(stateLine),
      ...markerLines(summary),
    ],
    action: `make ${member.id}=${member.address} the only voter, and commit all its entries up to ${kept.lastIndex}`,
    losses: lossesOf(survivor, kept),
    before:
      'Stop every process, and keep the lost nodes off. Choose the one survivor with the highest last term, and among those the highest last index.',
    after: `Start ${member.id}. Then start the other nodes with empty directories, and let them join. Never start one with its old data.`,
  }
  await carryOut(plan, { ...flags, terminal }, async () => void (await recover(false)))
  return EXIT.ok
}

async function examine(
  node: StoppedNode,
  flags: { readonly id?: string; readonly address?: string },
  terminal: Terminal,
): Promise<Survivor> {
  const summary = await summaryOf(node)
  if (summary.configuration === null) {
    if (node.log.lastIndex > 0) {
      throw unusable(`the members are unknown, because the snapshot in '${node.directory}' is damaged or missing`)
    }
    throw new CommandError(`'${node.directory}' holds no entries: try another survivor, or restore a backup`)
  }
  const owner = summary.identity?.nodeId
  const id = flags.id ?? owner
  if (id === undefined) throw new UsageError(`'${node.directory}' doesn't record its node's id: give --id`)
  if (id !== (owner ?? id)) throw new UsageError(`'${node.directory}' belongs to node '${owner}': leave --id out`)
  if (basename(resolve(node.directory)).startsWith(`node-${id}.`)) {
    throw new CommandError(
      `'${node.directory}' was set aside, and openCluster ignores it: rename it to node-${id} first`,
    )
  }
  const member = soleMember(summary.configuration, { id, address: flags.address })
  const unreadable = (await statesIn(node.directory)).find(({ isLevel }) => !isLevel)
  if (unreadable !== undefined) {
    const what =
      unreadable.sizeBytes === 0 ? 'has an empty folder: it is lost, or stored elsewhere' : 'is not a LevelState'
    throw new CommandError(
      `the state '${unreadable.name}' on disk ${what}, so only your program can check that it fits the log; nothing was changed: ` +
        'call recoverCluster with a new instance of your state machine as stateMachine, try another survivor, or restore a backup',
    )
  }
  const { states, problems } = await verifyStates(node, terminal)
  if (problems[0] !== undefined) {
    throw unusable(damageText(new Error(problems[0])) + (node.log.firstIndex === 1 ? COMPLETE_LOG_NOTE : ''))
  }
  // The recovery deletes this marker, so damage to it doesn't matter.
  const known = await readKnownCommit(node.logStore.markers).catch(asDamage)
  return { summary, member, states, knownCommit: isRaftError(known) ? undefined : known }
}

function lossesOf(
  { member, knownCommit, summary }: Survivor,
  { lastIndex, previous }: RecoveredCluster,
): readonly string[] {
  const losses = [
    `any write that only the other nodes had, even an acknowledged one; indexes after ${lastIndex} are used again`,
  ]
  if (summary.identity?.nonce.startsWith(ABANDONED) === true) {
    losses.push('all data of the older cluster, because this node belongs to a second one that was created beside it')
  }
  if (knownCommit !== undefined) {
    losses.push(
      `for certain, committed entries up to ${knownCommit.index}, which '${knownCommit.toldBy}' reported and this node lacks`,
    )
  }
  if (!previous.members.some(({ id, suffrage }) => id === member.id && suffrage === 'voter')) {
    losses.push(`possibly much more than with another survivor, because '${member.id}' was not a voter`)
  }
  return losses
}

/** The library's advice for damage assumes a majority, so it is replaced. */
function unusable(damage: string): CommandError {
  const advice = 'Nothing was changed: try another survivor, or restore a backup'
  return new CommandError(`${damage}. ${advice}`, EXIT.damaged)
}
