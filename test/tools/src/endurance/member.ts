// The run's handle to a member: a NodeProcess with typed calls and a log file, which reports when it stops by itself.
import { closeSync, openSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { NodeProcess } from '../../../integration/support/node-process.mjs'
import type { Address, CallFailure, MemberCalls, MemberMessage, MemberSettings } from './member-protocol.js'

const PROGRAM = fileURLToPath(new URL('./member-main.js', import.meta.url))
/**
 * What a call may fail with, even if it isn't `retryable`: the leader changes, the machine is busy, or a backup doesn't
 * fit beside the previous snapshot. A write that is refused for space has another code, and fails the run.
 */
const TRANSIENT_CODES = ['LEVEL_CONNECTION_LOST', 'RAFT_TIMEOUT', 'RAFT_LEADERSHIP_LOST', 'RAFT_NO_SPACE']

export class CallError extends Error {
  readonly failure: CallFailure
  /** Whether a healthy cluster may fail a call like this, so that the caller should try again. */
  readonly isTransient: boolean

  constructor(call: string, failure: CallFailure, isStopping: boolean) {
    super(`${call} failed with ${failure.code}: ${failure.message}`)
    this.failure = failure
    this.isTransient = isStopping || failure.retryable || TRANSIENT_CODES.includes(failure.code)
  }
}

interface MemberOptions {
  readonly settings: MemberSettings
  readonly logFile: string
  readonly onFailure: (error: Error) => void
}

interface StartSettings {
  readonly bootstrap: readonly Address[]
  /** A file to restore first, on a node that doesn't bootstrap. */
  readonly backup?: string
}

export class Member extends NodeProcess {
  readonly settings: MemberSettings
  /** A replaced member must be added, and so doesn't bootstrap. */
  wasReplaced = false
  /** Whether the writers may call it. */
  isServing = false
  /** Whether a snapshot from the leader is justified. */
  expectsSnapshot = false
  snapshotCount = 0
  readonly #options: MemberOptions
  #closed: Promise<unknown> = Promise.resolve()
  #isStopping = false

  constructor(options: MemberOptions) {
    const { settings } = options
    super({ id: settings.id, directory: dirname(options.logFile), program: PROGRAM, args: [JSON.stringify(settings)] })
    this.address = settings.address
    this.settings = settings
    this.#options = options
  }

  /** Undefined while no process runs. */
  get pid(): number | undefined {
    return this.incarnation?.connected ? this.incarnation.pid : undefined
  }

  override async listen(): Promise<void> {
    const log = openSync(this.#options.logFile, 'a')
    this.#isStopping = false
    const child = this.spawn({ stdout: log, stderr: log })
      .on('message', (message: MemberMessage) => this.#receive(message))
      .on('close', (code, signal) => this.#exited(signal ?? `exit code ${code}`))
      .on('error', this.#options.onFailure)
    this.#closed = new Promise((resolve) => child.once('close', resolve))
    closeSync(log)
  }

  override async run({ bootstrap, backup }: StartSettings): Promise<void> {
    if (backup !== undefined) await this.call('restore', backup)
    await this.call('start', this.wasReplaced || backup !== undefined ? null : bootstrap)
    this.isUp = true
  }

  /** Resolves when the process has exited. @throws Error if SIGTERM didn't stop it cleanly */
  async stopWith(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const child = this.incarnation
    if (child === undefined) return
    this.isUp = false
    this.isServing = false
    this.#isStopping = true
    child.kill(signal)
    await this.#closed
    if (signal === 'SIGTERM' && child.exitCode !== 0) {
      throw new Error(`${this.id} answered SIGTERM with ${child.signalCode ?? `exit code ${child.exitCode}`}`)
    }
  }

  /** @throws CallError */
  async call<Name extends keyof MemberCalls>(
    name: Name,
    ...args: Parameters<MemberCalls[Name]>
  ): Promise<Awaited<ReturnType<MemberCalls[Name]>>> {
    try {
      return (await this.ask(name, { args })) as Awaited<ReturnType<MemberCalls[Name]>>
    } catch (error) {
      const failure = error as CallFailure
      // The run reports its first failure, which must be the reason for the exit and not this call.
      if (failure.code === 'KILLED') await this.#closed
      throw new CallError(`${name} on ${this.id}`, failure, this.#isStopping)
    }
  }

  /** Called when it receives a snapshot. Fails the run unless that is justified. */
  checkSnapshotExpected(): void {
    if (!this.expectsSnapshot) {
      this.#fail('is sent a snapshot of the whole state, although it has kept its disk and missed only a little')
    }
  }

  #receive(message: MemberMessage): void {
    if (message.type === 'fatal') this.#fail(message.reason)
    else if (message.type === 'snapshotReceived') {
      this.snapshotCount += 1
      this.checkSnapshotExpected()
    }
  }

  #exited(how: string): void {
    if (!this.#isStopping) this.#fail(`ended by itself, with ${how}`)
  }

  #fail(reason: string): void {
    this.#options.onFailure(new Error(`${this.id} ${reason}`))
  }
}
