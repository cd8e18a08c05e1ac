// Simulates a machine or container of a deployment with local processes. It has its own address, its own DNS view, and
// its own locations for the directories that command lines name.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { onTestFailed } from 'vitest'
import { poll } from '../../../support/poll.mjs'

const PRELOAD = new URL('hosts.mjs', import.meta.url).href

/**
 * A subnet unique to this test run, so that a deployment's fixed ports are free. Only Linux provides these addresses
 * without configuration.
 */
const NETWORK = `127.${64 + (process.pid % 64)}.${(process.pid >> 6) % 256}`

const running = new Set<ChildProcess>()

/** For afterEach. */
export async function stopMachines(): Promise<void> {
  await Promise.all([...running].map((child) => end(child, 'SIGKILL')))
}

async function end(child: ChildProcess, signal: NodeJS.Signals): Promise<number | null> {
  const exit = child.exitCode === null && child.signalCode === null ? once(child, 'exit') : null
  child.kill(signal)
  await exit
  running.delete(child)
  return child.exitCode
}

/** The DNS records shared by all machines of a deployment. */
export class Network {
  readonly #file: string
  readonly #addresses: Record<string, string | readonly string[]> = {}
  #machines = 0
  readonly directory: string

  constructor(directory: string) {
    this.directory = directory
    this.#file = join(directory, 'hosts.json')
    this.#write()
  }

  get file(): string {
    return this.#file
  }

  newAddress(): string {
    this.#machines += 1
    return `${NETWORK}.${this.#machines}`
  }

  /** Makes a name resolve to one or more addresses. */
  publish(name: string, address: string | readonly string[]): void {
    this.#addresses[name] = address
    this.#write()
  }

  /** Writes atomically, because the machines read the file constantly. */
  #write(): void {
    writeFileSync(`${this.#file}.new`, JSON.stringify(this.#addresses))
    renameSync(`${this.#file}.new`, this.#file)
  }
}

export interface MachineOptions {
  readonly network: Network
  readonly name: string
  /** Maps directories of the simulated machine, such as `/data`, to local paths. Parent directories are created. */
  readonly folders: Readonly<Record<string, string>>
  readonly environment?: Readonly<Record<string, string>>
  /** Directories to put on the PATH, in addition to those of Node and the system. */
  readonly programs?: readonly string[]
}

export class Machine {
  address: string
  output = ''
  readonly #options: MachineOptions
  readonly #root: string
  #server: ChildProcess | null = null

  constructor(options: MachineOptions) {
    this.#options = options
    this.address = options.network.newAddress()
    onTestFailed(() => console.error(`${options.name} at ${this.address}:\n${this.output}`))
    this.#root = join(options.network.directory, 'machines', options.name)
    for (const [folder, place] of Object.entries(options.folders)) {
      mkdirSync(dirname(join(this.#root, folder)), { recursive: true })
      mkdirSync(place, { recursive: true })
      if (!existsSync(join(this.#root, folder))) symlinkSync(place, join(this.#root, folder))
    }
  }

  /** Runs a command on the machine, and resolves with its exit code and output. */
  async run(command: readonly string[]): Promise<{ readonly code: number | null; readonly output: string }> {
    let output = ''
    const child = this.#spawn(command, (text) => (output += text))
    const [code] = (await once(child, 'close')) as [number | null]
    running.delete(child)
    return { code, output }
  }

  /** Starts a server. `stop` and `ready` apply to the most recent one. */
  start(command: readonly string[]): void {
    this.#server = this.#spawn(command, (text) => (this.output += text))
  }

  async stop(signal: NodeJS.Signals): Promise<number | null> {
    return this.#server === null ? null : await end(this.#server, signal)
  }

  /** Assigns a new address, as when a container is recreated. Nothing listens at the old one. */
  move(): void {
    this.address = this.#options.network.newAddress()
  }

  async ready(port = 8080, path = '/readyz'): Promise<void> {
    await this.#until(async () => (await fetch(`http://${this.address}:${port}${path}`)).ok)
  }

  async waitForOutput(text: RegExp): Promise<void> {
    await this.#until(async () => text.test(this.output))
  }

  /** Polls until the condition holds; rejects if the server exits first. */
  async #until(holds: () => Promise<boolean>): Promise<void> {
    const hasEnded = (): boolean => typeof this.#server?.exitCode === 'number'
    await poll(async () => hasEnded() || (await holds()))
    if (hasEnded()) throw new Error(`${this.#options.name} has ended:\n${this.output}`)
  }

  #spawn(command: readonly string[], onText: (text: string) => void): ChildProcess {
    const [program = '', ...args] = command.map((word) => this.withLocalPaths(word))
    const given = Object.entries(this.#options.environment ?? {}).map(([name, text]) => [
      name,
      this.withLocalPaths(text),
    ])
    const child = spawn(program, args, {
      cwd: this.#root,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: {
        PATH: [...(this.#options.programs ?? []), dirname(process.execPath), '/usr/bin', '/bin'].join(':'),
        NODE_OPTIONS: `--import=${PRELOAD}`,
        MACHINE_ADDRESS: this.address,
        MACHINE_HOSTS: this.#options.network.file,
        MACHINE_NAME: this.#options.name,
        ...Object.fromEntries(given),
      },
    })
    running.add(child)
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk: Buffer) => onText(chunk.toString()))
    return child
  }

  /** Replaces the simulated machine's directories in a text with their local paths. */
  withLocalPaths(text: string): string {
    return Object.keys(this.#options.folders).reduce(
      (line, folder) => line.replaceAll(new RegExp(`(?<![\\w./])${folder}(?![\\w-])`, 'g'), join(this.#root, folder)),
      text,
    )
  }
}
