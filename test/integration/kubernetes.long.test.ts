// The guide to Kubernetes for programs with openCluster: its program in pods as its manifest makes them.
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { cleanUp, removeLater, root } from './docs-samples.js'
import { hasMachines, Machine, Network, stopMachines } from './machines/machine.js'

interface Manifest {
  readonly kind: string
  readonly metadata: { readonly name: string }
  readonly spec: {
    readonly serviceName: string
    readonly replicas: number
    readonly podManagementPolicy: string
    readonly publishNotReadyAddresses?: boolean
    readonly selector: unknown
    readonly template: {
      readonly metadata: { readonly labels: object }
      readonly spec: { readonly containers: readonly Container[] }
    }
    readonly volumeClaimTemplates: readonly { readonly metadata: { readonly name: string } }[]
  }
}

interface Container {
  readonly command: readonly string[]
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[]
  readonly readinessProbe: { readonly httpGet: { readonly path: string; readonly port: string } }
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[]
}

const page = readFileSync(join(root, 'docs/how-to/run-on-kubernetes.md'), 'utf8')
const blockOf = (language: string): string => new RegExp(`\`\`\`${language}\\n([^]*?)\`\`\``).exec(page)?.[1] ?? ''
const manifests = parseAllDocuments(blockOf('yaml')).map((document) => document.toJS() as Manifest)
const { spec: set, metadata } = manifests.find(({ kind }) => kind === 'StatefulSet')!
const [container] = set.template.spec.containers
const service = manifests.find(({ kind, metadata: { name } }) => kind === 'Service' && name === set.serviceName)!

let network: Network
let program = ''

beforeAll(() => {
  network = new Network(removeLater(mkdtempSync(join(tmpdir(), 'helios-pods-'))))
  // Inside the package, so that its own name means the built package.
  mkdirSync(join(root, 'data'), { recursive: true })
  program = removeLater(mkdtempSync(join(root, 'data', 'pods-')))
})

afterAll(async () => {
  await stopMachines()
  await cleanUp()
})

function pod(name: string): Machine {
  const folders: Record<string, string> = { '/app': join(program, name) }
  for (const { name: volume, mountPath } of container!.volumeMounts) {
    const isOwn = set.volumeClaimTemplates.some((claim) => claim.metadata.name === volume)
    folders[mountPath] = join(network.directory, isOwn ? name : 'shared', volume)
  }
  const machine = new Machine({ network, name, folders })
  // The program names the folders itself.
  const text = machine.textThere(blockOf('js'))
  writeFileSync(join(program, name, 'app.mjs'), text)
  return machine
}

function start(name: string, machine: Machine): void {
  machine.start(container!.command)
  if (service.spec.publishNotReadyAddresses === true)
    network.publish(`${name}.${service.metadata.name}`, machine.address)
}

async function ready(machine: Machine): Promise<void> {
  const { path, port } = container!.readinessProbe.httpGet
  await machine.ready(container!.ports.find(({ name }) => name === port)?.containerPort, path)
}

it('selects the pods that it makes, and lets them find each other before they are ready', () => {
  expect(manifests.map(({ kind }) => kind)).toEqual(['Service', 'PodDisruptionBudget', 'StatefulSet'])
  const { labels } = set.template.metadata
  expect(service.spec.selector).toEqual(labels)
  expect([manifests[1]?.spec.selector, set.selector]).toEqual([{ matchLabels: labels }, { matchLabels: labels }])
  expect([service.spec.publishNotReadyAddresses, set.podManagementPolicy]).toEqual([true, 'Parallel'])
})

it.runIf(hasMachines)(
  'founds a cluster that outlives its pods, and takes another',
  async () => {
    const names = Array.from({ length: set.replicas }, (_, at) => `${metadata.name}-${at}`)
    const pods = new Map(names.map((name) => [name, pod(name)]))
    writeFileSync(join(network.directory, 'shared/secret/cluster'), 'a secret of the pods, for a test\n', {
      mode: 0o600,
    })
    for (const [name, machine] of pods) start(name, machine)
    for (const machine of pods.values()) await ready(machine)

    for (const [name, machine] of pods) {
      expect(await machine.stop('SIGTERM')).toBe(0)
      machine.move()
      start(name, machine)
      await ready(machine)
    }

    const more = pod(`${metadata.name}-3`)
    start(`${metadata.name}-3`, more)
    await ready(more)
  },
  360_000,
)
