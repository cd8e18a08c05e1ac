// Tests that the ports of one test can't be given to another, in the same process or in a different one.
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { promisify } from 'node:util'
import { describe, expect, it, onTestFinished } from 'vitest'
import { freePorts, reservePort } from '../../support/free-addresses.js'

const MODULE = new URL('../../support/free-addresses.js', import.meta.url).href

async function listen(port: number): Promise<number> {
  const server = createServer().listen(port, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  return (server.address() as AddressInfo).port
}

describe('freePorts', () => {
  it('concurrent calls get different ports, on which servers can listen', async () => {
    const ports = (await Promise.all([freePorts(3), freePorts(3)])).flat()
    expect(new Set(await Promise.all(ports.map(listen))).size).toBe(6)
  })

  it('another process is refused an allocated port on which no server listens yet', { tags: 'slow' }, async () => {
    const [port] = await freePorts(1)
    const program = `import(${JSON.stringify(MODULE)}).then(({ reservePort }) => reservePort(${port})).then(JSON.stringify).then(console.log)`
    const { stdout } = await promisify(execFile)(process.execPath, ['--eval', program])
    expect(stdout).toBe('false\n')
  })

  it('a port on which a server listens is not reserved', async () => {
    expect(await reservePort(await listen(0))).toBe(false)
  })
})
