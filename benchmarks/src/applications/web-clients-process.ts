// Runs the clients of the web benchmark. Each measured system gets a new client process, so that no system benefits
// from clients that are already warm.
import { serveCalls } from '../cluster/serve-calls.js'
import { countedLoop } from '../measure/load.js'
import type { Measured } from '../measure/samples.js'
import { type WebLoad, webLoads } from './web-loads.js'

export interface ClientCalls {
  readonly run: [request: { readonly load: WebLoad; readonly callers: number; readonly count: number }, reply: Measured]
}

const { ports } = JSON.parse(process.argv[2] ?? '') as { ports: readonly number[] }
const loads = webLoads(ports)

serveCalls({ run: ({ load, ...size }: ClientCalls['run'][0]) => countedLoop({ ...size, call: loads[load] }) })
