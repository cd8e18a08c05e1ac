// The process that hosts one node of the cluster under test, or all of them. The parent calls it over IPC, and it exits
// when the parent does.
import type { Setup } from './calls.js'
import { Host } from './host.js'
import { loadLibrary } from './library.js'
import { serveCalls } from './serve-calls.js'

const setup = JSON.parse(process.argv[2] ?? '{}') as Setup
const host = new Host(setup, await loadLibrary(setup.checkout))

serveCalls(host.calls)
