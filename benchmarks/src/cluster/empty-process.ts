// A module that only prints the time at which its first line ran. This is the lower bound for application startup.
import type { StartupTimes } from './app-process.js'

const at = Number(process.hrtime.bigint()) / 1e6
const { user, system } = process.cpuUsage()
const cpuMs = (user + system) / 1_000
const reached: StartupTimes = { firstLine: at, loaded: at, opened: at, answered: at, cpuMs, leader: null }
console.log(JSON.stringify(reached))
