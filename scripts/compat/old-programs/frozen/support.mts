// Helpers of the frozen programs. They don't use the library.
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'

type IsSame<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false

/** `typeOf(value).is<T>(true)` compiles only if the value has exactly that type: not a narrower one, and not `any`. */
export const typeOf = <Actual,>(_value: Actual) => ({ is: <Expected,>(_isSame: IsSame<Actual, Expected>) => {} })

/** Maps each id to a free loopback address. */
export async function freeAddresses(ids: readonly string[]): Promise<Record<string, string>> {
  const servers = ids.map(() => createServer().listen(0, '127.0.0.1'))
  await Promise.all(servers.map((server) => once(server, 'listening')))
  const addresses = servers.map((server, at) => [ids[at], `127.0.0.1:${(server.address() as AddressInfo).port}`])
  await Promise.all(servers.map((server) => once(server.close(), 'close')))
  return Object.fromEntries(addresses)
}
