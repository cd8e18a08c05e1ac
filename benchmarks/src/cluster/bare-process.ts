// One of the three processes of a bare program. The parent calls it over IPC, and it exits when the parent does.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { Level } from 'level'
import { collectGarbage } from '../measure/garbage.js'
import { IoRecorder } from '../measure/hops.js'
import { closedLoop, type Load } from '../measure/load.js'
import { randomPayloads } from '../measure/payloads.js'
import { syncedBatches } from './bare-level.js'
import { follow, lead, recycledFile } from './bare-node.js'
import type { IoTraceCalls } from './calls.js'
import { serveCalls } from './serve-calls.js'

/** `bare-node` saves to a recycled file, and `bare-level` to LevelDB. */
export type BareName = 'bare-node' | 'bare-level'

/** Request and reply of each call. */
export interface BareCalls extends IoTraceCalls {
  readonly follow: [request: object, port: number]
  readonly lead: [request: { readonly ports: readonly [number, number] }, reply: null]
  readonly load: [
    request: { readonly callers: number; readonly seconds: number; readonly commandBytes: number },
    reply: Load,
  ]
}

const { file, program } = JSON.parse(process.argv[2] ?? '{}') as { readonly file: string; readonly program: BareName }
const database = program === 'bare-level' ? new Level<string, Buffer>(file, { valueEncoding: 'buffer' }) : null
await database?.open()
const save = database === null ? recycledFile(file) : syncedBatches(database)
const moments = new IoRecorder()
let propose: ReturnType<typeof lead>

/** Exits if the socket closes, because the measurement is invalid once a process is missing. */
const exitOnClose = (socket: Socket): Socket => socket.on('error', () => {}).on('close', () => process.exit(1))

async function dial(port: number): Promise<Socket> {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true })
  await once(socket, 'connect')
  return exitOnClose(socket)
}

const calls: { readonly [C in keyof BareCalls]: (request: BareCalls[C][0]) => Promise<BareCalls[C][1]> } = {
  async follow() {
    await collectGarbage()
    const server = createServer({ noDelay: true }, (leader) => follow(exitOnClose(leader), save))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    return (server.address() as AddressInfo).port
  },
  async lead({ ports: [first, second] }) {
    await collectGarbage()
    propose = lead([await dial(first), await dial(second)], save)
    return null
  },
  load({ callers, seconds, commandBytes }) {
    const command = randomPayloads(commandBytes)
    return closedLoop({ callers, seconds, call: moments.timed(() => propose(command())) })
  },
  beginMoments: async () => moments.begin(),
  endMoments: async () => moments.end(),
}

serveCalls(calls)
