// Preloaded into a process to simulate a separate machine, identified by a loopback address. Wildcard addresses and
// 127.0.0.1 map to that address, and other machines' names come from a file that may change. It never queries real DNS
// or dials outside loopback.
import dgram from 'node:dgram'
import dns from 'node:dns'
import { readFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { isIP, Server, Socket } from 'node:net'
import os from 'node:os'

const { MACHINE_ADDRESS: own, MACHINE_HOSTS: hosts, MACHINE_NAME: name } = process.env
const HERE = new Set([undefined, '', 'localhost', '127.0.0.1', '0.0.0.0', '::', '::1'])

const refusal = (code, host) => Object.assign(new Error(`${code} ${host}`), { code, hostname: host })

function addressOf(host) {
  if (HERE.has(host)) return own
  if (String(host).startsWith('127.')) return host
  return JSON.parse(readFileSync(hosts, 'utf8'))[host]
}

/** Maps a host that needs no DNS lookup because it is not a name. */
const numbered = (host) => (HERE.has(host) || isIP(host) !== 0 ? addressOf(host) : undefined)

dns.lookup = (host, options, done = options) => {
  const addresses = [addressOf(host) ?? []].flat()
  const all = addresses.map((address) => ({ address, family: 4 }))
  process.nextTick(() => {
    if (addresses.length === 0) done(refusal('ENOTFOUND', host))
    else if (options?.all === true) done(null, all)
    else done(null, addresses[0], 4)
  })
}
os.networkInterfaces = () => ({ eth0: [{ address: own, family: 'IPv4', internal: false }] })
if (name !== undefined) os.hostname = () => name
syncBuiltinESMExports()

const { listen } = Server.prototype
Server.prototype.listen = function (first, ...rest) {
  const done = rest.find((each) => typeof each === 'function')
  const place = typeof first === 'object' ? first : { port: first, host: typeof rest[0] === 'string' ? rest[0] : '' }
  if (place.path !== undefined) return listen.call(this, first, ...rest)
  return listen.call(this, { ...place, host: numbered(place.host) ?? place.host }, done)
}

// Every route from this machine uses its address as the source.
const { connect: route } = dgram.Socket.prototype
dgram.Socket.prototype.connect = function (port, host, done) {
  if (!host.startsWith('127.')) return process.nextTick(() => this.emit('error', refusal('ENETUNREACH', host)))
  this.bind(0, own, () => route.call(this, port, host, done))
}

const { connect } = Socket.prototype
Socket.prototype.connect = function (...args) {
  // Node's own modules pass a single array, marked as already normalized.
  const list = Array.isArray(args[0]) ? args[0] : args
  const place =
    typeof list[0] === 'object' ? list[0] : { port: list[0], host: typeof list[1] === 'string' ? list[1] : '' }
  const host = numbered(place.host) ?? place.host
  if (isIP(host) !== 0 && !host.startsWith('127.')) return this.destroy(refusal('EHOSTUNREACH', host))
  list[0] = { ...place, host }
  return connect.apply(this, args)
}
