// The run's handle to a member: starts, calls and stops its process, and reports when it stops by itself.
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import type { Address, CallFailure, MemberCalls, MemberMessage, MemberSettings } from './member-protocol.js'

const PROGRAM = fileURLToPath(new URL('./member-main.js', import.meta.url))
const EXITED: CallFailure = { code: 'EXITED', message: 'the process has exited', outcome: 'unknown', retryable: false }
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

export class Member {
  readonly id: string
  readonly settings: MemberSettings
  /** The first members, which it is given at each start; null if it is to be added. */
  bootstrap: readonly Address[] | null = null
  /** Whether the writers may call it. */
  isServing = false
  /** Whether a snapshot from the leader is justified. */
  expectsSnapshot = false
  snapshotCount = 0
  readonly #options: MemberOptions
  readonly #pending = new Map<number, (answer: { value: unknown } | { failure: CallFailure }) => void>()
  #child: ChildProcess | null = null
  #isStarted = false
  #isStopping = false
  #lastCall = 0

  constructor(options: MemberOptions) {
    this.id = options.settings.id
    this.settings = options.settings
    this.#options = options
  }

  /** Whether its node has started, and isn't being stopped. */
  get isUp(): boolean {
    return this.#isStarted && !this.#isStopping
  }

  get pid(): number | undefined {
    return this.#child?.pid
  }

  /** @param backup - a file to restore first */
  async start(backup?: string): Promise<void> {
    const log = openSync(this.#options.logFile, 'a')
    this.#isStopping = false
    this.#child = fork(PROGRAM, [JSON.stringify(this.settings)], { stdio: ['ignore', log, log, 'ipc'] })
      .on('message', (message: MemberMessage) => this.#receive(message))
      .on('close', (code, signal) => this.#exited(signal ?? `exit code ${code}`))
      .on('error', this.#options.onFailure)
    closeSync(log)
    if (backup !== undefined) await this.call('restore', backup)
    await this.call('start', this.bootstrap)
    this.#isStarted = true
  }

  /** Resolves when the process has exited. @throws Error if SIGTERM didn't stop it cleanly */
  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const child = this.#child
    if (child === null) return
    this.isServing = false
    this.#isStopping = true
    child.kill(signal)
    await once(child, 'close')
    if (signal === 'SIGTERM' && child.exitCode !== 0)
      throw new Error(`${this.id} answered SIGTERM with ${child.signalCode ?? `exit code ${child.exitCode}`}`)
  }

  /** @throws CallError */
  call<Name extends keyof MemberCalls>(
    name: Name,
    ...args: Parameters<MemberCalls[Name]>
  ): Promise<Awaited<ReturnType<MemberCalls[Name]>>> {
    return new Promise((resolve, reject) => {
      const fail = (failure: CallFailure): void =>
        reject(new CallError(`${name} on ${this.id}`, failure, this.#isStopping))
      if (this.#child === null) return fail(EXITED)
      const id = ++this.#lastCall
      this.#pending.set(id, (answer) => {
        this.#pending.delete(id)
        if ('failure' in answer) fail(answer.failure)
        else resolve(answer.value as Awaited<ReturnType<MemberCalls[Name]>>)
      })
      // Sending fails only if the process is exiting, which fails the call.
      this.#child.send({ id, name, args }, () => {})
    })
  }

  /** Called when it receives a snapshot. Fails the run unless that is justified. */
  checkSnapshotExpected(): void {
    if (!this.expectsSnapshot)
      this.#fail('is sent a snapshot of the whole state, although it has kept its disk and missed only a little')
  }

  #receive(message: MemberMessage): void {
    if (message.type === 'fatal') this.#fail(message.reason)
    else if (message.type !== 'snapshotReceived') this.#pending.get(message.id)?.(message)
    else {
      this.snapshotCount += 1
      this.checkSnapshotExpected()
    }
  }

  #exited(how: string): void {
    this.#child = null
    this.#isStarted = false
    if (!this.#isStopping) this.#fail(`ended by itself, with ${how}`)
    for (const settle of this.#pending.values()) settle({ failure: EXITED })
  }

  #fail(reason: string): void {
    this.#options.onFailure(new Error(`${this.id} ${reason}`))
  }
}
