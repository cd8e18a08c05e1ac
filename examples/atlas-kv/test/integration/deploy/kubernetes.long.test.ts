// Tests the Kubernetes manifests: runs simulated pods with the StatefulSet's command line, and the commands in its
// comments. Then repeats this with the additions from the guide to securing a cluster.
import { execFile } from 'node:child_process'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { get as getPlain } from 'node:http'
import { get as getTls } from 'node:https'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { promisify } from 'node:util'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { root } from '../../../../../test/integration/docs/samples.js'
import { RespClient } from '../../../src/resp/resp-client.js'
import { cleanUp, poll } from '../atlas-process.js'
import { has } from '../../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../../test/support/temp-directory.js'
import { Machine, Network, programFolder, readText, stopMachines } from './machine.js'

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string; readonly scheme?: string }
}

interface Container {
  readonly command: readonly string[]
  readonly args?: readonly string[]
  readonly env: readonly {
    readonly name: string
    readonly value?: string
    readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } }
  }[]
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[]
  readonly startupProbe: Probe
  readonly livenessProbe: Probe
  readonly readinessProbe: Probe
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[]
}

interface Manifest {
  readonly kind: string
  readonly metadata: { readonly name: string }
  readonly spec: {
    readonly serviceName: string
    readonly replicas: number
    readonly podManagementPolicy: string
    readonly clusterIP?: string
    readonly publishNotReadyAddresses?: boolean
    readonly ports: readonly { readonly name: string; readonly port: number }[]
    readonly template: {
      readonly spec: {
        readonly containers: readonly [Container]
        readonly volumes: readonly { readonly name: string; readonly secret: { readonly secretName: string } }[]
      }
    }
    readonly volumeClaimTemplates: readonly { readonly metadata: { readonly name: string } }[]
  }
}

const text = readText('kubernetes/atlas.yaml')
const manifests = parseAllDocuments(text).map((document) => document.toJS() as Manifest)
const { spec: set, metadata } = manifests.find(({ kind }) => kind === 'StatefulSet')!
const [container] = set.template.spec.containers
const service = manifests.find(({ kind, metadata: { name } }) => kind === 'Service' && name === set.serviceName)!

const PASSWORD = 'a password for tests'

let network: Network

/** Returns the command that follows this prefix in a comment of the manifest. */
function commandOf(beginning: string): readonly string[] {
  const line = text.split('\n').find((each) => each.includes(beginning))!
  return line.slice(line.indexOf(beginning) + beginning.length).split(' ')
}

/** Merges a patch as Kubernetes does: fields by key, and lists of objects by `name`. Other lists are replaced. */
function merged(base: unknown, patch: unknown): unknown {
  if (typeof base !== 'object' || base === null || typeof patch !== 'object' || patch === null) return patch
  if (!Array.isArray(base) || !Array.isArray(patch)) {
    const fields = Object.entries(patch).map(([name, value]) => [name, merged(Reflect.get(base, name), value)])
    return { ...base, ...Object.fromEntries(fields) }
  }
  if (typeof patch[0] !== 'object') return patch
  const byName = (items: readonly { name: string }[]) => Object.fromEntries(items.map((item) => [item.name, item]))
  return Object.values(merged(byName(base), byName(patch)) as object)
}

function environmentOf(name: string, { env }: Container): Readonly<Record<string, string>> {
  const fields: Readonly<Record<string, string>> = { 'metadata.name': name }
  return Object.fromEntries(
    env.map((each) => [each.name, each.value ?? fields[each.valueFrom?.fieldRef.fieldPath ?? ''] ?? '']),
  )
}

/** Like the kubelet, appends `args` to `command` and expands `$(NAME)`. */
function lineOf(name: string, spec: Container): readonly string[] {
  const environment = environmentOf(name, spec)
  const words = [...spec.command, ...(spec.args ?? [])]
  return words.map((word) => word.replaceAll(/\$\((\w+)\)/g, (whole, variable) => environment[variable] ?? whole))
}

function pod(name: string, spec: Container = container): Machine {
  const folders: Record<string, string> = { '/app': programFolder }
  for (const { name: volume, mountPath } of spec.volumeMounts) {
    const isOwn = set.volumeClaimTemplates.some((claim) => claim.metadata.name === volume)
    folders[mountPath] = join(network.directory, isOwn ? name : 'shared', volume)
  }
  return new Machine({ network, name, folders, environment: environmentOf(name, spec) })
}

/** Creates the secrets as the commands in the manifest's comments do. */
function createSecrets(): void {
  const values: Readonly<Record<string, string>> = { raft: 'a secret of the nodes, for a test', password: PASSWORD }
  for (const [, secretName, key = ''] of text.matchAll(/create secret generic (\S+) --from-literal=(\w+)=/g)) {
    const volume = set.template.spec.volumes.find(({ secret }) => secret.secretName === secretName)!
    writeFileSync(join(network.directory, 'shared', volume.name, key), values[key]!, { mode: 0o440 })
  }
}

/** Sends a probe and returns the HTTP status. Like the kubelet, it sends no password and accepts any certificate. */
function probe(
  { address: host }: Machine,
  { httpGet: { path, port: name, scheme } }: Probe,
): Promise<number | undefined> {
  const port = container.ports.find((each) => each.name === name)?.containerPort
  return new Promise((resolve, reject) => {
    const get = scheme === 'HTTPS' ? getTls : getPlain
    const options = { host, port, path, agent: false, rejectUnauthorized: false }
    get(options, (response) => resolve(response.resume().statusCode)).on('error', reject)
  })
}

/**
 * Publishes a pod's DNS name. The headless service does so some time after the pod starts, provided it doesn't require
 * readiness.
 */
function publish(name: string, { address }: Machine): void {
  if (service.spec.publishNotReadyAddresses === true) network.publish(`${name}.${service.metadata.name}`, address)
}

async function ready(machine: Machine): Promise<void> {
  const { path, port } = container.readinessProbe.httpGet
  await machine.ready(container.ports.find(({ name }) => name === port)?.containerPort, path)
}

beforeEach(() => {
  network = new Network(tempDirectory())
})

afterEach(async () => {
  await stopMachines()
  await cleanUp()
})

it("the Kubernetes manifest lets pods resolve each other's DNS names before they are ready", () => {
  expect(service.spec).toMatchObject({ clusterIP: 'None', publishNotReadyAddresses: true })
  expect(set.podManagementPolicy).toBe('Parallel')
  for (const { name, port } of service.spec.ports) expect(container.ports).toContainEqual({ name, containerPort: port })
})

it('the Kubernetes manifest spreads its pods over machines and zones', () => {
  const labelSelector = { matchLabels: { app: 'atlas' } }
  const podAffinityTerm = { topologyKey: 'kubernetes.io/hostname', labelSelector }
  expect(set.template.spec).toMatchObject({
    affinity: { podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: [{ podAffinityTerm }] } },
    topologySpreadConstraints: [{ topologyKey: 'topology.kubernetes.io/zone', maxSkew: 1, labelSelector }],
  })
})

it.runIf(has('linux'))(
  'the StatefulSet bootstraps a cluster that survives pod restarts and accepts a fourth pod',
  async () => {
    const names = Array.from({ length: set.replicas }, (_, at) => `${metadata.name}-${at}`)
    const pods = new Map(names.map((name) => [name, pod(name)]))
    createSecrets()
    for (const machine of pods.values()) machine.start(container.command)
    for (const machine of pods.values()) await machine.waitForOutput(/Serving clients/)
    for (const [name, machine] of pods) publish(name, machine)
    for (const machine of pods.values()) await ready(machine)
    const first = pods.get('atlas-0')!
    expect(String(await first.redis('GET', 'k'))).toContain('NOAUTH')
    for (const machine of pods.values()) machine.password = PASSWORD
    expect(await first.redis('SET', 'k', 'v')).toBe('OK')

    for (const [name, machine] of pods) {
      await machine.stop(name === 'atlas-1' ? 'SIGKILL' : 'SIGTERM')
      machine.move()
      machine.start(container.command)
      publish(name, machine)
      await ready(machine)
      expect(await machine.redis('GET', 'k')).toBe('v')
    }

    const more = pod('atlas-3')
    more.password = PASSWORD
    more.start(container.command)
    publish('atlas-3', more)
    await ready(more)
    expect(await more.redis('GET', 'k')).toBe('v')
    const removed = await first.run(commandOf('kubectl exec atlas-0 -- '))
    expect(removed.code, removed.output).toBe(0)
  },
  360_000,
)

it.runIf(has('linux'))(
  "with the security guide's Kubernetes patch for TLS applied, pods become ready and refuse unauthenticated clients",
  async () => {
    const guide = readFileSync(join(root, 'examples/atlas-kv/docs/secure-a-cluster.md'), 'utf8')
    const patch: unknown = parse(/```yaml\n(.*?)```/s.exec(guide)?.[1] ?? '')
    const [spec] = (merged(set.template.spec, patch) as typeof set.template.spec).containers
    const names = ['atlas-0', 'atlas-1', 'atlas-2', 'atlas-3']
    const pods = names.map((name) => pod(name, spec))
    createSecrets()

    // With a certificate for one more replica, which joins by the other command line.
    const flags = /`npx helios-certs (.+?)`/.exec(guide)?.[1]?.replace('atlas-2', 'atlas-2,atlas-3').split(' ') ?? []
    const made = tempDirectory()
    const secrets = join(network.directory, 'shared/secrets')
    const program = join(root, 'examples/certificates/bin/helios-certs.js')
    await promisify(execFile)(process.execPath, [program, ...flags], { cwd: made })
    for (const file of readdirSync(join(made, 'certs')).filter((name) => name !== 'ca.key')) {
      writeFileSync(join(secrets, file), readFileSync(join(made, 'certs', file)), { mode: 0o440 })
    }

    for (const [at, machine] of pods.entries()) {
      machine.start(lineOf(names[at]!, spec))
      publish(names[at]!, machine)
    }
    for (const machine of pods) {
      await machine.waitForOutput(/Serving clients/)
      for (const each of [spec.startupProbe, spec.livenessProbe]) expect(await probe(machine, each)).toBe(200)
      await poll(async () => (await probe(machine, spec.readinessProbe)) === 200)
      expect(String(await machine.redis('GET', 'k').catch(String))).toContain('takes TLS only')
      expect(await probe(machine, { httpGet: { ...spec.livenessProbe.httpGet, path: '/kv/k' } })).toBe(401)
      const tls = { ca: readFileSync(join(secrets, 'ca.crt')), servername: 'atlas-clients' }
      const client = await RespClient.over(Promise.resolve(connect({ host: machine.address, port: 6379, ...tls })))
      expect(String(await client.call('GET', 'k'))).toContain('NOAUTH')
      expect([await client.call('AUTH', PASSWORD), await client.call('SET', 'k', 'v')]).toEqual(['OK', 'OK'])
      client.close()
    }
    const status = await pods[0]!.run(/`kubectl exec atlas-0 -- (.+?)`/.exec(guide)?.[1]?.split(' ') ?? [])
    expect([status.code, status.output]).toEqual([0, expect.stringContaining('all 4 members answer')])
  },
  360_000,
)
