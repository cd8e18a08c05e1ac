// Tests the Kubernetes guide for openCluster: runs its program in simulated pods built from its manifest.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { has } from '../../support/facilities.js'
import { poll } from '../../support/poll.mjs'
import { cleanUp, root } from './samples.js'
import { Machine, Network, stopMachines } from '../support/machines/machine.js'
import { tempDirectory } from '../../support/temp-directory.js'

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
    readonly volumeClaimTemplates?: readonly { readonly metadata: { readonly name: string } }[]
  }
}

interface Probe {
  readonly httpGet: { readonly path: string; readonly port: string }
}

interface Container {
  readonly command: readonly string[]
  readonly ports: readonly { readonly name: string; readonly containerPort: number }[]
  readonly env: readonly {
    readonly name: string
    readonly valueFrom: { readonly fieldRef: { readonly fieldPath: string } }
  }[]
  readonly resources: { readonly limits: { readonly memory: string } }
  readonly startupProbe: Probe & { readonly periodSeconds: number; readonly failureThreshold: number }
  readonly livenessProbe: Probe
  readonly readinessProbe: Probe
  readonly lifecycle?: { readonly preStop: { readonly sleep: { readonly seconds: number } } }
  readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[]
}

const exampleFile = (name: string): string => readFileSync(join(root, 'examples/guides/kubernetes', name), 'utf8')
const manifests = parseAllDocuments(exampleFile('app.yaml')).map((document) => document.toJS() as Manifest)
const [headless, budget, set, service, deployment] = manifests as [Manifest, Manifest, Manifest, Manifest, Manifest]

let network: Network
let program = ''

beforeAll(() => {
  network = new Network(tempDirectory('helios-pods-'))
  // Inside the package, so that importing its name resolves to the built package.
  program = tempDirectory('pods-', { parent: join(root, 'data') })
})

afterAll(async () => {
  await stopMachines()
  await cleanUp()
})

class Pod {
  readonly machine: Machine
  readonly name: string
  readonly #container: Container
  readonly #environment: Record<string, string> = {}

  constructor({ spec }: Manifest, name: string) {
    this.name = name
    this.#container = spec.template.spec.containers[0]!
    const folders: Record<string, string> = { '/app': join(program, name) }
    for (const { name: volume, mountPath } of this.#container.volumeMounts) {
      const isOwn = spec.volumeClaimTemplates?.some((claim) => claim.metadata.name === volume) === true
      folders[mountPath] = join(network.directory, isOwn ? name : 'shared', volume)
    }
    this.machine = new Machine({ network, name, folders, environment: this.#environment })
    // The program hard-codes its directory paths.
    writeFileSync(join(program, name, 'app.mjs'), this.machine.withLocalPaths(exampleFile('app.mjs')))
  }

  start(): void {
    // Like the downward API, gives an empty value for a label that the pod lacks.
    for (const { name, valueFrom } of this.#container.env) {
      this.#environment[name] = valueFrom.fieldRef.fieldPath === 'status.podIP' ? this.machine.address : ''
    }
    this.machine.start(this.#container.command)
  }

  async ready(): Promise<void> {
    await this.machine.ready(this.#port, this.#container.readinessProbe.httpGet.path)
  }

  /** Sends a request, and returns the response's status and body. */
  async ask(method: string, path: string): Promise<string> {
    const response = await fetch(`http://${this.machine.address}:${this.#port}${path}`, { method })
    return `${response.status} ${await response.text()}`
  }

  get #port(): number | undefined {
    const { ports, readinessProbe } = this.#container
    return ports.find(({ name }) => name === readinessProbe.httpGet.port)?.containerPort
  }
}

/** Publishes DNS records as the headless service does: one name per pod, and one for all pods. */
function publish(pods: readonly Pod[]): void {
  const { name: all } = headless.metadata
  for (const { name, machine } of pods) network.publish(`${name}.${all}`, machine.address)
  network.publish(
    all,
    pods.map(({ machine }) => machine.address),
  )
}

/** Clients that each increment their own key, round-robin over the service's pods, and never retry. */
class Clients {
  readonly acknowledged = [0, 0, 0]
  readonly failures: string[] = []
  #longestPauseMs = 0
  #isOver = false
  readonly #running: Promise<unknown>

  constructor(endpoints: readonly Pod[]) {
    this.#running = Promise.all(this.acknowledged.map((_, client) => this.#run(client, endpoints)))
  }

  /** Resolves when every client has completed a request that started after this call. */
  async waitForProgress(): Promise<void> {
    const before = [...this.acknowledged]
    await poll(async () => this.failures.length > 0 || before.every((count, at) => this.acknowledged[at]! >= count + 2))
  }

  /** Returns the longest time between two responses to one client since the last call, in ms. */
  longestPauseMs(): number {
    const ms = Math.round(this.#longestPauseMs)
    this.#longestPauseMs = 0
    return ms
  }

  async stop(): Promise<void> {
    this.#isOver = true
    await this.#running
  }

  async #run(client: number, endpoints: readonly Pod[]): Promise<void> {
    for (let turn = client; !this.#isOver && this.failures.length === 0; turn += 1) {
      const pod = endpoints[turn % endpoints.length]!
      const sentAt = performance.now()
      const answer = await pod.ask('POST', `/${client}`).catch((error: Error) => String(error.cause ?? error))
      if (answer === `200 ${this.acknowledged[client]! + 1}`) this.acknowledged[client]! += 1
      else this.failures.push(`${pod.name}: ${answer}`)
      this.#longestPauseMs = Math.max(this.#longestPauseMs, performance.now() - sentAt)
    }
  }
}

async function started(pods: readonly Pod[]): Promise<void> {
  for (const pod of pods) pod.start()
  for (const pod of pods) await pod.ready()
}

/** The exit code of a pod that closes gracefully and then terminates by the signal. */
const BY_SIGNAL = null

/** Starts a new pod, then stops an old one. SIGTERM is delayed until no client can still be using the old pod. */
async function rollDeployment(endpoints: Pod[], clients: Clients): Promise<void> {
  for (const [at, old] of [...endpoints].entries()) {
    const next = new Pod(deployment, `${deployment.metadata.name}-new-${at}`)
    await started([next])
    endpoints[at] = next
    await clients.waitForProgress()
    expect(await old.machine.stop('SIGTERM')).toBe(BY_SIGNAL)
    await clients.waitForProgress()
  }
}

/** Restarts the pods in reverse order, each at a new address. */
async function rollCore(core: readonly Pod[], clients: Clients): Promise<void> {
  for (const pod of core.toReversed()) {
    expect(await pod.machine.stop('SIGTERM')).toBe(BY_SIGNAL)
    pod.machine.move()
    publish(core)
    await started([pod])
    await clients.waitForProgress()
  }
}

/** A restarted container keeps its pod's address, so it joins under a new id at the address of a dead member. */
async function restartContainer(pod: Pod): Promise<void> {
  await pod.machine.stop('SIGKILL')
  await started([pod])
  expect(await pod.ask('POST', '/restarted')).toBe('200 1')
}

/** Without a majority, the remaining pods must fail their readiness probes but not their liveness probes. */
async function loseMajority(core: readonly Pod[], endpoints: readonly Pod[]): Promise<void> {
  for (const { machine } of core.slice(1)) await machine.stop('SIGKILL')
  for (const pod of [core[0]!, ...endpoints]) {
    await poll(async () => (await pod.ask('GET', '/readyz')).startsWith('503 '))
    expect(await pod.ask('GET', '/healthz')).toBe('200 ')
  }
}

it('the Kubernetes manifest has matching selectors, publishes unready pods in DNS, and sleeps in preStop', () => {
  const kinds = ['Service', 'PodDisruptionBudget', 'StatefulSet', 'Service', 'Deployment']
  expect(manifests.map(({ kind }) => kind)).toEqual(kinds)
  const [core, app] = [set, deployment].map(({ spec }) => spec.template.metadata.labels)
  expect(core).not.toEqual(app)
  const selectors = [core, { matchLabels: core }, { matchLabels: core }, app, { matchLabels: app }]
  expect([headless, budget, set, service, deployment].map(({ spec }) => spec.selector)).toEqual(selectors)
  expect(set.spec.serviceName).toBe(headless.metadata.name)
  expect([headless.spec.publishNotReadyAddresses, set.spec.podManagementPolicy]).toEqual([true, 'Parallel'])
  expect(deployment.spec.template.spec.containers[0]?.lifecycle?.preStop.sleep.seconds).toBeGreaterThan(0)
})

it('the Kubernetes manifest requires core pods to be spread over machines and zones', () => {
  const labelSelector = set.spec.selector
  const perMachine = [{ topologyKey: 'kubernetes.io/hostname', labelSelector }]
  expect(set.spec.template.spec).toMatchObject({
    affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: perMachine } },
    topologySpreadConstraints: [
      { topologyKey: 'topology.kubernetes.io/zone', maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule', labelSelector },
    ],
  })
})

it.each([set, deployment])(
  "the Kubernetes manifest's $kind allows ten minutes for a start, and more memory than its heap limit",
  ({ spec }) => {
    const { startupProbe, livenessProbe, command, resources } = spec.template.spec.containers[0]!
    expect(startupProbe.httpGet).toEqual(livenessProbe.httpGet)
    expect(startupProbe.periodSeconds * startupProbe.failureThreshold).toBe(600)
    const heapMiB = Number(/--max-old-space-size=(\d+)/.exec(command.join(' '))?.[1])
    expect(Number(resources.limits.memory.replace(/Gi$/, '')) * 1024).toBeGreaterThan(heapMiB)
  },
)

it.runIf(has('linux'))(
  'rolling updates of the Deployment and StatefulSet, and scaling the StatefulSet, lose no write and fail no request; liveness probes pass even without a quorum',
  async () => {
    const podsOf = (manifest: Manifest, first = 0, length = manifest.spec.replicas): Pod[] =>
      Array.from({ length }, (_, at) => new Pod(manifest, `${manifest.metadata.name}-${first + at}`))
    const core = podsOf(set)
    const endpoints = podsOf(deployment)
    const secret = 'a secret of the pods, for a test\n'
    writeFileSync(join(network.directory, 'shared/secret/cluster'), secret, { mode: 0o600 })
    // All manifests are applied together, so a Deployment pod may start before the core's DNS name resolves.
    for (const pod of endpoints) pod.start()
    await endpoints[0]!.machine.ready(8080, '/healthz')
    expect(await endpoints[0]!.ask('GET', '/readyz')).toMatch(/^503 /)
    publish(core)
    await started(core)
    for (const pod of endpoints) await pod.ready()

    const clients = new Clients(endpoints)
    await clients.waitForProgress()
    clients.longestPauseMs()
    await rollDeployment(endpoints, clients)
    console.log(`The longest pause of a client while the Deployment was rolled: ${clients.longestPauseMs()} ms`)
    await rollCore(core, clients)
    console.log(`The longest pause of a client while the core was rolled: ${clients.longestPauseMs()} ms`)
    await clients.stop()
    expect(clients.failures).toEqual([])

    const more = podsOf(set, core.length, 2)
    const says = (text: string) => poll(async () => (await core[0]!.ask('GET', '/readyz')).includes(text))
    publish([...core, ...more])
    await started(more)
    await says('5 of 5 voters')
    expect(await Promise.all(more.map(({ machine }) => machine.stop('SIGTERM')))).toEqual([BY_SIGNAL, BY_SIGNAL])
    await says('3 of 3 voters')

    for (const pod of [...core, ...endpoints]) {
      const counts = await Promise.all(clients.acknowledged.map((_, client) => pod.ask('GET', `/${client}`)))
      expect(counts).toEqual(clients.acknowledged.map((count) => `200 ${count}`))
      expect(pod.machine.output).not.toContain('was silent for too long')
    }

    await restartContainer(endpoints[0]!)
    await loseMajority(core, endpoints)
  },
  360_000,
)
