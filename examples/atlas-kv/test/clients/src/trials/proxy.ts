// Trial of a single-address client behind HAProxy, using the configuration in Atlas KV's deploy folder.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { Redis } from 'ioredis'
import { freeNodes, QUICK_START } from '../../../../dist/tools/local-cluster.js'
import { writeKeys } from '../key-writer.js'
import { NotTried, type Trial } from '../trial.js'

const CONFIGURATION = fileURLToPath(new URL('../../../../deploy/haproxy.cfg', import.meta.url))
const PROXY_PORT = 6400

export const PROXY: Trial = {
  library: 'haproxy',
  async version() {
    const { stdout } = await promisify(execFile)('haproxy', ['-v']).catch(() => {
      throw new NotTried('haproxy is not installed (Debian: apt install haproxy)')
    })
    return /\d[\d.]*\d/.exec(stdout)?.[0] ?? '?'
  },
  tried: 'ioredis with its one address: each node killed in turn',
  async run(cluster) {
    const [port = 0] = (await freeNodes()).map(({ resp }) => resp)
    const ports = new Map([[PROXY_PORT, port]])
    for (const [i, { resp, http }] of QUICK_START.entries()) {
      ports.set(resp, cluster.nodes[i]?.resp ?? 0)
      ports.set(http, cluster.nodes[i]?.http ?? 0)
    }
    const text = await readFile(CONFIGURATION, 'utf8')
    const directory = await mkdtemp(join(tmpdir(), 'atlas-haproxy-'))
    const file = join(directory, 'haproxy.cfg')
    await writeFile(
      file,
      text.replace(/\b\d{4}\b/g, (found) => String(ports.get(Number(found)) ?? found)),
    )
    const proxy = spawn('haproxy', ['-db', '-f', file], { stdio: 'ignore' })
    const exited = once(proxy, 'exit')
    const client = new Redis({ port, retryStrategy: () => 50 })
    client.on('error', () => {})
    const writing = writeKeys('proxy', (key, value) => client.set(key, value))
    try {
      return await cluster.killEach(writing)
    } finally {
      client.disconnect()
      await writing.end()
      proxy.kill()
      await exited
      await rm(directory, { recursive: true, force: true })
    }
  },
}
