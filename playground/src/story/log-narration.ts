// Narrates what happens to a command: it is forwarded, appended, committed, dropped or lost. Each sentence names it.
import { textOf } from './entries.js'
import { contentsText, entriesText, quoted } from './entry-text.js'
import type { EntryView, Narration } from './moment.js'
import {
  detail,
  type Fields,
  list,
  major,
  number,
  stateOf,
  type StepContext,
  type StepDescriber,
} from './step-context.js'
import { isCommitted, isSuperseded, uncommittedEntries } from './uncommitted.js'

/** The describers of the steps that concern commands and logs, by the name of the step. */
export const LOG_DESCRIBERS: Readonly<Record<string, StepDescriber>> = {
  unheard,
  propose: proposalOnNonLeader,
  forwardLost: ({ body: { command, from, to } }) =>
    major('trouble', `${quoted(String(command))} is lost on its way from ${from} to ${to}.`),
  receive: forwardToFormerLeader,
  append,
  commit,
  crash,
  snapshotTaken: ({ id, body }) =>
    major(
      'entry',
      `${id} saves a snapshot of its state up to entry ${(body['event'] as Fields)['lastIncludedIndex']}.`,
    ),
  snapshotSkipped: ({ id }) => major('plain', `${id} takes no snapshot, because it has applied nothing new.`),
  compact,
  snapshotInstalled,
}

function unheard({ body: { to, command } }: StepContext): Narration {
  const problem = typeof to === 'string' ? `can’t reach ${to}, which is down` : 'finds no leader'
  return major('trouble', `A client with ${quoted(String(command))} ${problem}.`)
}

function proposalOnNonLeader({ id, body }: StepContext): Narration | null {
  const state = stateOf(body)
  if (state?.role === 'leader') return null
  const text = commandsText(body['event'] as Fields)
  if (state?.leaderId !== null) return major('entry', `${id} forwards ${text} to its leader, ${state?.leaderId}.`)
  return major('trouble', `${id} has no leader, and can’t accept ${text}.`)
}

function forwardToFormerLeader({ id, body }: StepContext): Narration | null {
  const { from, message } = body['event'] as { readonly from: string; readonly message: Fields }
  if (message['type'] !== 'proposeRequest' || stateOf(body)?.role === 'leader') return null
  return major('trouble', `${id} no longer leads, and can’t accept ${commandsText(message)} from ${from}.`)
}

function append(context: StepContext): Narration {
  const { id, body, before, committed } = context
  const entries = body['entries'] as readonly Fields[]
  const first = Number(entries[0]?.['index'])
  const last = Number(entries.at(-1)?.['index'])
  const state = stateOf(body)
  const which = entriesText(logOf(context), { first, last })
  if (state?.role === 'leader') {
    if (entries[0]?.['type'] === 'noop') {
      return detail(
        'entry',
        `${id} opens its term with the empty entry ${first}. Committing it also commits all earlier entries.`,
      )
    }
    if (entries[0]?.['type'] === 'configuration') return major('entry', `${id} appends ${which}.`)
    return major('entry', `${id} appends ${which} for a client. A majority must store it before it is committed.`)
  }
  const from = state?.leaderId ?? 'its leader'
  const { truncatesFrom } = body
  if (typeof truncatesFrom !== 'number') return detail('entry', `${id} receives ${which} from ${from}.`)
  const dropped = before.log.filter(({ index }) => index >= truncatesFrom)
  const replaced = entriesText(dropped, { first: truncatesFrom, last: before.baseIndex + before.log.length })
  const status = dropped.some((entry) => isCommitted(entry, committed)) ? '' : 'the uncommitted '
  return major('trouble', `${id} drops ${status}${replaced}, which ${from} doesn’t have, and accepts ${which} instead.`)
}

function commit(context: StepContext): readonly Narration[] {
  const { id, body, before, nodes, hasBug } = context
  const first = number(body, 'first')
  const last = number(body, 'last')
  // These entries arrived as part of a snapshot.
  if (last <= before.baseIndex) return []
  const state = stateOf(body)
  const which = entriesText(before.log, { first, last })
  const [is, them] = first === last ? ['is', 'it'] : ['are', 'them']
  if (state?.role !== 'leader') {
    return [detail('commit', `${id} learns that ${which} ${is} committed, and applies ${them}.`)]
  }
  const peers = Object.entries(state.peers).filter(([peer, { matchIndex }]) => peer !== id && matchIndex >= last)
  const holders = [id, ...peers.map(([peer]) => peer)]
  const share = `${holders.length} of ${state.voters.length || nodes.size}`
  const have = holders.length === 1 ? 'has' : 'have'
  const text = `${capital(which)} ${is} committed: ${list(holders)} ${have} ${them}, ${share}.`
  if (hasBug) return [major('commit', text)]
  return [major('commit', `${text} Every later leader will have ${them}.`), ...supersededCommands(context)]
}

/** Reports the commands that a commit rules out. Their nodes may be cut off or down, and drop them much later. */
function supersededCommands(context: StepContext): readonly Narration[] {
  const { id, committed, committedBefore } = context
  const commands = uncommittedEntries(context).filter(
    (entry) => entry.type === 'command' && isSuperseded(entry, committed) && !isSuperseded(entry, committedBefore),
  )
  if (commands.length === 0) return []
  const [is, it] = commands.length === 1 ? ['is', 'it was'] : ['are', 'they were']
  const reason = `${it} never committed, and ${id} has committed other entries instead`
  return [major('trouble', `${capital(contentsText(commands))} ${is} lost: ${reason}.`)]
}

function crash(context: StepContext): Narration {
  const { id, before, isFromPlayground } = context
  const unsaved = before.log.slice(logOf(context).length)
  // A simulator's disk may keep a write that the node hasn't seen complete.
  if (unsaved.length === 0 || !isFromPlayground) {
    return major('trouble', `${id} is down. Anything it had only in memory is lost.`)
  }
  const last = before.baseIndex + before.log.length
  const which = entriesText(unsaved, { first: last - unsaved.length + 1, last })
  return major('trouble', `${id} is down. It loses ${which}, which it had only in memory.`)
}

function compact({ id, body, before }: StepContext): Narration | null {
  const last = number(body, 'last')
  if (before.baseIndex >= last) return null
  const which = entriesText(before.log, { first: number(body, 'first'), last })
  return major('entry', `${id} discards ${which}: its snapshot covers that part of the log.`)
}

function snapshotInstalled({ id, body, before, committed }: StepContext): readonly Narration[] {
  if ((body['event'] as Fields)['outcome'] !== 'installed') return []
  const installed = major('entry', `${id} installs the leader’s snapshot, and no longer needs the entries it covers.`)
  const dropped = before.log.filter((entry) => !isCommitted(entry, committed))
  if (dropped.length === 0) return [installed]
  const which = entriesText(dropped, { first: dropped[0]?.index ?? 0, last: dropped.at(-1)?.index ?? 0 })
  return [installed, major('trouble', `${id} drops the uncommitted ${which} with the rest of its log.`)]
}

const logOf = ({ id, nodes }: StepContext): readonly EntryView[] => nodes.get(id)?.log ?? []
const commandsText = ({ commands }: Fields): string =>
  (commands as readonly string[]).map(textOf).map(quoted).join(', ')
const capital = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1)
