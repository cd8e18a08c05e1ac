// Starts the process that delays a cluster's links, and measures such links without a cluster.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { fileURLToPath } from 'node:url'
import type { LinkedMember } from '../../cluster/delayed-links.js'
import { countedLoop } from '../../measure/load.js'
import { ProgramGroup } from '../program-group.js'
import { MEMBERS, matrixOf, PAIRS, type RoundTrips } from './round-trips.js'

const PROCESS = fileURLToPath(new URL('../../cluster/links-process.js', import.meta.url))
const ECHOES = 9

export interface Relays {
  /** The address that reaches each member. */
  readonly addresses: readonly string[]
  /** Until this is called, the links have no delay. */
  readonly delay: (roundTrips: RoundTrips) => Promise<unknown>
}

export async function startRelays(group: ProgramGroup, members: readonly LinkedMember[]): Promise<Relays> {
  const program = group.start({ command: process.execPath, args: [PROCESS, JSON.stringify(members)] })
  const addresses = JSON.parse(await program.nextLine()) as string[]
  return { addresses, delay: (roundTrips) => program.request(JSON.stringify(matrixOf(roundTrips))) }
}

/** Resolves with the median time of an echo between each of the `PAIRS`, in ms. */
export async function measureBareRoundTrips(roundTrips: RoundTrips, directory: string): Promise<readonly number[]> {
  await using group = new ProgramGroup(directory)
  const echo = createServer({ noDelay: true }, (socket) => socket.on('error', () => {}).pipe(socket))
  await once(echo.listen(0, '127.0.0.1'), 'listening')
  try {
    const { port } = echo.address() as AddressInfo
    const members = MEMBERS.map((marker) => ({ port, marker }))
    const { addresses, delay } = await startRelays(group, members)
    await delay(roundTrips)
    const measuredMs: number[] = []
    for (const [marker, to] of PAIRS) {
      measuredMs.push(await echoMs({ address: addresses[MEMBERS.indexOf(to)] ?? '', marker }))
    }
    return measuredMs
  } finally {
    echo.close()
  }
}

async function echoMs({ address, marker }: { readonly address: string; readonly marker: string }): Promise<number> {
  const socket = connect({ host: '127.0.0.1', port: Number(address.split(':')[1]), noDelay: true })
  try {
    const call = (): Promise<unknown> => {
      socket.write(marker)
      return once(socket, 'data')
    }
    return (await countedLoop({ callers: 1, count: ECHOES, call })).p50Us / 1_000
  } finally {
    socket.destroy()
  }
}
