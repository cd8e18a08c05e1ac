// The manifests for Kubernetes: pods as the StatefulSet makes them, by its command line, and the commands of its comments.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { cleanUp, temporaryDirectory } from '../atlas-process.js'
import { hasMachines, Machine, Network, programFolder, readText, stopMachines } from './machine.js'

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string }
}

interface Container {
  readonly command: readonly string[]
  readonly env: readonly {
    readonly name: string
    readonly value?: string
    readonly valueFrom?: { readonly fieldRef: { readonly fieldPath: string } }
  }[]
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[]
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
    readonly template: { readonly spec: { readonly containers: readonly [Container] } }
    readonly volumeClaimTemplates: readonly { readonly metadata: { readonly name: string } }[]
  }
}

const text = readText('kubernetes/atlas.yaml')
const manifests = parseAllDocuments(text).map((document) => document.toJS() as Manifest)
const { spec: set, metadata } = manifests.find(({ kind }) => kind === 'StatefulSet')!
const [container] = set.template.spec.containers
const service = manifests.find(({ kind, metadata: { name } }) => kind === 'Service' && name === set.serviceName)!

let network: Network

/** The command that a comment says, after this beginning. */
function commandOf(beginning: string): readonly string[] {
  const line = text.split('\n').find((each) => each.includes(beginning))!
  return line.slice(line.indexOf(beginning) + beginning.length).split(' ')
}

function pod(name: string): Machine {
  const folders: Record<string, string> = { '/app': programFolder }
  for (const { name: volume, mountPath } of container.volumeMounts) {
    const isOwn = set.volumeClaimTemplates.some((claim) => claim.metadata.name === volume)
    folders[mountPath] = join(network.directory, isOwn ? name : 'shared', volume)
  }
  const fields: Readonly<Record<string, string>> = { 'metadata.name': name }
  const environment = container.env.map((each) => [
    each.name,
    each.value ?? fields[each.valueFrom?.fieldRef.fieldPath ?? ''] ?? '',
  ])
  return new Machine({ network, name, folders, environment: Object.fromEntries(environment) })
}

/** The headless service names a pod when it runs, if it needn't be ready, and some time after that. */
function publish(name: string, { address }: Machine): void {
  if (service.spec.publishNotReadyAddresses === true) network.publish(`${name}.${service.metadata.name}`, address)
}

async function ready(machine: Machine): Promise<void> {
  const { path, port } = container.readinessProbe.httpGet
  await machine.ready(container.ports.find(({ name }) => name === port)?.containerPort, path)
}

beforeAll(() => {
  network = new Network(temporaryDirectory())
})

afterAll(async () => {
  await stopMachines()
  await cleanUp()
})

it('lets the pods find each other before they are ready', () => {
  expect(service.spec).toMatchObject({ clusterIP: 'None', publishNotReadyAddresses: true })
  expect(set.podManagementPolicy).toBe('Parallel')
  for (const { name, port } of service.spec.ports) expect(container.ports).toContainEqual({ name, containerPort: port })
})

it.runIf(hasMachines)(
  'founds a cluster that outlives its pods, and takes another',
  async () => {
    const names = Array.from({ length: set.replicas }, (_, at) => `${metadata.name}-${at}`)
    const pods = new Map(names.map((name) => [name, pod(name)]))
    const [, literal = ''] = /--from-literal=(\w+)=/.exec(text) ?? []
    writeFileSync(join(network.directory, 'shared/secret', literal), 'a secret of the nodes, for a test\n', {
      mode: 0o600,
    })
    for (const machine of pods.values()) machine.start(container.command)
    for (const machine of pods.values()) await machine.says(/Serving clients/)
    for (const [name, machine] of pods) publish(name, machine)
    for (const machine of pods.values()) await ready(machine)
    const first = pods.get('atlas-0')!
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
    more.start(container.command)
    publish('atlas-3', more)
    await ready(more)
    expect(await more.redis('GET', 'k')).toBe('v')
    const removed = await first.run(commandOf('kubectl exec atlas-0 -- '))
    expect(removed.code, removed.output).toBe(0)
  },
  360_000,
)
