// What `restore` and `recover` share: both leave one voter, show their plan first, and act only with `--yes`.
import { stat } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { findMember } from '../../core/configuration.js'
import type { Configuration, MemberSpec } from '../../core/types.js'
import { resolveMember } from '../../node/options/member-spec.js'
import { parseHostPort } from '../../transports/tcp/options.js'
import { UsageError } from '../command.js'
import type { Terminal } from '../terminal.js'

const ONE_MACHINE = 'Do this on one machine only: each one becomes a separate cluster.'

interface Plan {
  /** The directory that will be written. */
  readonly directory: string
  /** What was found, for `--json`. */
  readonly facts: object
  /** What was found, as text. */
  readonly lines: readonly string[]
  /** Completes the sentence "This will …". */
  readonly action: string
  readonly losses: readonly string[]
  /** What the operator must do beforehand. */
  readonly before: string
  /** What the operator must do afterwards. */
  readonly after: string
}

interface PlanOptions {
  readonly terminal: Terminal
  readonly yes?: boolean | undefined
  readonly json?: boolean | undefined
}

/** Shows the plan, and runs `act` if it is confirmed. */
export async function carryOut(plan: Plan, options: PlanOptions, act: () => Promise<void>): Promise<void> {
  const { facts, lines, action, losses, before, after } = plan
  const { terminal, yes = false, json = false } = options
  terminal.endStep()
  if (!json) await terminal.print([...lines, '', `This will ${action}.`, ...losses.map((loss) => `LOST: ${loss}`), ''])
  await warnOfOwner(plan.directory, terminal)
  if (yes) await act()
  terminal.endStep()
  const next = `${ONE_MACHINE} ${yes ? after : before}`
  if (json) await terminal.printJson([{ isDone: yes, ...facts, action, losses, next }])
  else await terminal.print([yes ? `Done. ${next}` : `Nothing was changed. ${next} Then repeat this with --yes.`])
}

/** Warns root that the node's user may be unable to open the new files. */
async function warnOfOwner(directory: string, terminal: Terminal): Promise<void> {
  if (process.getuid?.() !== 0) return
  const found = await stat(directory).catch(() => null)
  if (found === null) return await warnOfOwner(dirname(resolve(directory)), terminal)
  if (found.uid !== 0) {
    terminal.warn(
      `'${directory}' belongs to user ${found.uid}, and new files to root: run this as the node's user, or chown -R afterwards`,
    )
  }
}

/**
 * Returns the member that remains. It keeps the application's metadata, and by default its address.
 * @throws UsageError; RaftError RAFT_INVALID_OPTION
 */
export function soleMember(
  configuration: Configuration | null,
  { id, address }: { readonly id: string; readonly address: string | undefined },
): MemberSpec {
  const known = findMember(configuration, id)
  if (known === null && address === undefined) {
    throw new UsageError(`'${id}' is not among the stored members: check the id, or give --address HOST:PORT`)
  }
  // Other transports have addresses of their own form.
  const usesTcp = configuration?.members.some((member) => parseHostPort(member.address) !== null) === true
  if (usesTcp && address !== undefined && !parseHostPort(address)?.port) {
    throw new UsageError(`--address is '${address}', which no node can dial: write it as 'host:7000' or '[::1]:7000'`)
  }
  // The library's own tags describe the member's role in the old cluster.
  const own = Object.entries(known?.metadata ?? {}).filter(([name]) => !name.startsWith('helios.'))
  const metadata = own.length === 0 ? undefined : Object.fromEntries(own)
  return resolveMember({ id, address: address ?? known?.address ?? '', ...(metadata && { metadata }) }, 'the member')
}
