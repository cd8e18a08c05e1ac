// A module that only prints when its first line ran: no application starts faster.
import type { Reached } from './app-process.js'

const at = Number(process.hrtime.bigint()) / 1e6
const { user, system } = process.cpuUsage()
const cpuMs = (user + system) / 1_000
const reached: Reached = { firstLine: at, loaded: at, opened: at, answered: at, cpuMs, leader: null }
console.log(JSON.stringify(reached))
