// Tests listening on all addresses. Such ports are opened only inside a network namespace that nothing else can reach.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { has } from '../../support/facilities.js'

const PROGRAM = fileURLToPath(new URL('ipv6-main.mjs', import.meta.url))
const UNSHARE = ['--user', '--map-root-user', '--net', 'sh', '-c']
const LOOPBACK = 'ip link set lo up'
const NO_IPV6 = 'echo 1 > /proc/sys/net/ipv6/conf/lo/disable_ipv6'

async function runInNamespace(part: string, network = LOOPBACK): Promise<unknown> {
  const line = [...UNSHARE, `${network} && exec "$0" "$@"`, process.execPath, PROGRAM, part]
  return JSON.parse((await promisify(execFile)('unshare', line)).stdout)
}

describe.runIf(has('networkNamespace'))('IPv6', () => {
  it('a listen address with only a port accepts both IPv4 and IPv6 connections, while 0.0.0.0 accepts only IPv4', async () => {
    expect(await runInNamespace('listeners')).toEqual({
      ':7001': { isBound: true, reachedAt: ['127.0.0.1', '::1'] },
      '0.0.0.0:7002': { isBound: true, reachedAt: ['127.0.0.1'] },
      '[::1]:7003': { isBound: true, reachedAt: ['::1'] },
    })
  })

  it('a bare port listens on IPv4 when IPv6 is disabled', async () => {
    expect(await runInNamespace('listeners', `${LOOPBACK} && ${NO_IPV6}`)).toMatchObject({
      ':7001': { isBound: true, reachedAt: ['127.0.0.1'] },
      '[::1]:7003': { isBound: false },
    })
  })

  it('members with IPv6-only host names form a cluster, and a process can join by IPv6 address', async () => {
    expect(await runInNamespace('cluster')).toEqual(['a.internal:7001', 'b.internal:7002', '[::1]:7003'])
  })
})
