// Sends Atlas KV's traces to a real OpenTelemetry collector. Building it needs Go and several minutes, so this runs
// only with WITH_COLLECTOR=1.
import { execFileSync, spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { afterEach, expect, test, vi } from 'vitest'
import { isEnabled } from '../../../../test/support/facilities.js'
import { AtlasCluster, cleanUp, freePorts } from './atlas-process.js'
import { cleanUp as removeAll, killOnCleanUp } from '../../../../test/integration/docs/samples.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'

const source = fileURLToPath(new URL('../collector', import.meta.url))

afterEach(async () => {
  vi.unstubAllEnvs()
  await cleanUp()
  await removeAll()
})

/** Returns a collector configuration that prints every span it receives. */
const configurationFor = (port: number): string => `
receivers: { otlp: { protocols: { http: { endpoint: '127.0.0.1:${port}' } } } }
exporters: { debug: { verbosity: detailed } }
service:
  telemetry: { metrics: { level: none } }
  pipelines: { traces: { receivers: [otlp], exporters: [debug] } }
`

test.runIf(isEnabled('WITH_COLLECTOR'))(
  'an OpenTelemetry collector receives the trace of a write sent to a follower',
  async () => {
    const directory = tempDirectory('helios-collector-')
    const program = join(directory, 'collector')
    execFileSync('go', ['build', '-o', program, '.'], { cwd: source, stdio: 'inherit' })
    const [port = 0] = await freePorts(1)
    const file = join(directory, 'collector.yaml')
    writeFileSync(file, configurationFor(port))
    const collector = spawn(program, ['--config', `file:${file}`], { stdio: ['ignore', 'ignore', 'pipe'] })
    killOnCleanUp(collector)
    const lines: string[] = []
    await new Promise<void>((ready, failed) => {
      collector.once('exit', () => failed(new Error(lines.join('\n'))))
      createInterface({ input: collector.stderr }).on('line', (line) => {
        lines.push(line)
        if (line.includes('Everything is ready')) ready()
      })
    })

    vi.stubEnv('OTEL_EXPORTER_OTLP_ENDPOINT', `http://127.0.0.1:${port}`)
    const cluster = await AtlasCluster.start([])
    const leader = await cluster.leader()
    const follower = cluster.nodes.find(({ id }) => id !== leader)!
    const traceId = '0af7651916cd43dd8448eb211c80319c'
    const answer = await fetch(`http://127.0.0.1:${follower.http}/kv/name`, {
      method: 'PUT',
      body: JSON.stringify({ value: 'Alice' }),
      headers: { traceparent: `00-${traceId}-b7ad6b7169203331-01` },
    })
    expect(answer.status).toBeLessThan(300)
    await answer.arrayBuffer()
    // Both the servers and the collector flush their remaining spans on exit.
    await Promise.all(cluster.nodes.map(({ id }) => cluster.kill(id, 'SIGTERM')))
    collector.removeAllListeners('exit')
    const ended = new Promise((resolve) => collector.once('close', resolve))
    collector.kill('SIGTERM')
    await ended

    const spans = lines.join('\n').split('Span #')
    const names = spans
      .filter((span) => span.includes(traceId))
      .map((span) => /^ +Name +: (\S+)$/m.exec(span)?.[1] ?? '')
    expect(names).toEqual(expect.arrayContaining(['raft.session', 'raft.lead', 'raft.replicate', 'raft.apply']))
  },
  600_000,
)
