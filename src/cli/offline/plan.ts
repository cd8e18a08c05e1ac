// What `restore` and `recover` share: both leave one voter, show their plan first, and act only with `--yes`.
import { findMember } from '../../core/configuration.js'
import type { Configuration, MemberSpec } from '../../core/types.js'
import { resolveMember } from '../../node/options/member-spec.js'
import { UsageError } from '../command.js'
import type { Terminal } from '../terminal.js'

interface Plan {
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
  if (yes) await act()
  terminal.endStep()
  if (json) await terminal.printJson([{ isDone: yes, ...facts, action, losses, next: yes ? after : before }])
  else await terminal.print([yes ? `Done. ${after}` : `Nothing was changed. ${before} Then repeat this with --yes.`])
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
  if (known === null && address === undefined)
    throw new UsageError(`'${id}' is not among the stored members: check the id, or give --address HOST:PORT`)
  // The library's own tags describe the member's role in the old cluster.
  const own = Object.entries(known?.metadata ?? {}).filter(([name]) => !name.startsWith('helios.'))
  const metadata = own.length === 0 ? undefined : Object.fromEntries(own)
  return resolveMember({ id, address: address ?? known?.address ?? '', ...(metadata && { metadata }) }, 'the member')
}
