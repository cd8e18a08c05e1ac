// Starts the three processes of a bank.
import { join } from 'node:path'
import type { BankCalls, BankSetup } from './bank-process.js'
import { Child } from './child.js'
import { memberAddresses } from './member.js'
import type { Sandbox } from './sandbox.js'

export type BankMember = Child<BankCalls>

const PROGRAM = new URL('./bank-process.js', import.meta.url)

/** Resolves with the members once they are ready. The first one leads. */
export async function startBank(
  sandbox: Sandbox,
  setup: Pick<BankSetup, 'kind' | 'accountCount' | 'store'>,
): Promise<readonly [BankMember, ...BankMember[]]> {
  const addresses = await memberAddresses(3)
  const members = Object.keys(addresses).map((id) => {
    const own: BankSetup = { ...setup, id, addresses, directory: join(sandbox.directory, `${setup.kind}-${id}`) }
    return sandbox.add(new Child<BankCalls>(own, PROGRAM))
  }) as [BankMember, ...BankMember[]]
  await Promise.all(members.map((member) => member.request('start', null)))
  await members[0].request('lead', null)
  return members
}
