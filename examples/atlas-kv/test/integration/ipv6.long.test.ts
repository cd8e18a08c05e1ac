// Ports on all interfaces are opened only inside a network namespace that nothing else can reach.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { describe, expect, it } from 'vitest'
import { has } from '../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'

const PROGRAM = fileURLToPath(new URL('ipv6-main.mjs', import.meta.url))
const UNSHARE = ['--user', '--map-root-user', '--net', '--pid', '--kill-child', 'sh', '-c']
const LOOPBACK = 'ip link set lo up'

describe.runIf(has('networkNamespace'))('nodes on bare ports', () => {
  it('nodes whose listen addresses specify only a port form a cluster over IPv6, and format IPv6 addresses as Redis does', async () => {
    const directory = tempDirectory('atlas-ipv6-')
    const line = [...UNSHARE, `${LOOPBACK} && exec "$0" "$@"`, process.execPath, PROGRAM, directory]
    const { stdout } = await promisify(execFile)('unshare', line, { timeout: 50_000, killSignal: 'SIGKILL' })
    expect(JSON.parse(stdout)).toEqual({
      moved: expect.stringMatching(/MOVED \d+ ::1:600[12]$/),
      ends: ['[::1]:6003', '127.0.0.1:6003'],
    })
  })
})
