// A RESP workload client. Sends single commands, pipelines, transactions with and without WATCH, and scripts.
import type { Reply } from '../../../../dist/resp/resp-client.js'
import type { Answer, ChaosInput, ChaosOutput, TransactionInput } from '../checker/operations.js'
import { pickWeighted, type Client, type ClientOptions, ClientState } from './client.js'
import { argsOf, type Command, groupCommand, inputOf, list, singleCommand, transactionSteps } from './commands.js'
import type { KeyGroup } from './keys.js'
import { RespCaller } from './resp-caller.js'
import type { Round } from './round.js'
import { scriptCommand } from './scripts.js'

type Action = () => Promise<unknown>

interface RespOptions extends ClientOptions {
  /** Whether to use lease reads, which give the same guarantees as long as clocks keep running. */
  readonly readsByLease: boolean
  /** Seeded bug: resend a write whose outcome is unknown. */
  readonly repeatsUnknown: boolean
}

export class RespActor implements Client {
  readonly #options: RespOptions
  readonly #self: ClientState
  #caller: RespCaller | null = null

  constructor(options: RespOptions) {
    this.#options = options
    this.#self = new ClientState(options)
  }

  async act(round: Round): Promise<void> {
    if (this.#self.shouldSwitchNode()) {
      this.close()
      this.#self.switchNode()
    }
    if (this.#caller === null || this.#caller.isBroken) this.#caller = await this.#connected()
    const caller = this.#caller
    if (caller === null) return this.#self.switchNode()
    const single: Action = () => this.#send(round, caller, singleCommand(this.#self.random, round.keys, this.#newValue))
    await pickWeighted<Action>(this.#self.random, [
      [12, single],
      [1, () => Promise.all([single(), single(), single()])],
      [3, () => this.#onGroup(round, caller)],
      [2, () => this.#transaction(round, caller)],
      [2, () => this.#compareAndSet(round, caller)],
      [2, () => this.#script(round, caller)],
    ])()
  }

  close(): void {
    this.#caller?.close()
  }

  readonly #newValue = (): string => this.#self.newValue()

  async #connected(): Promise<RespCaller | null> {
    const { login, tally, readsByLease } = this.#options
    const caller = await RespCaller.connect(this.#self.member, login, tally)
    if (readsByLease) await caller?.send('RAFT', 'CONSISTENCY', 'lease')
    return caller
  }

  async #send(round: Round, caller: RespCaller, { args, input, output = list }: Command): Promise<Answer> {
    return await round.call(this.#self.caller, input, async () => {
      const answer = await caller.send(...args)
      if (answer.outcome !== 'unknown' || !this.#options.repeatsUnknown) return mapped(answer, output)
      this.#self.switchNode()
      const again = await this.#connected()
      const second = (await again?.send(...args)) ?? answer
      again?.close()
      return mapped(second, output)
    })
  }

  async #onGroup(round: Round, caller: RespCaller): Promise<void> {
    const { random } = this.#self
    await this.#send(round, caller, groupCommand(random, random.pick(round.keys.groups), this.#newValue))
  }

  async #transaction(round: Round, caller: RespCaller): Promise<void> {
    const group = this.#self.random.pick(round.keys.groups)
    await this.#execute(round, caller, inputOf(group, transactionSteps(group, this.#newValue)))
  }

  /** Reads the group under WATCH, then updates it only if it is unchanged. */
  async #compareAndSet(round: Round, caller: RespCaller): Promise<void> {
    const group = this.#self.random.pick(round.keys.groups)
    const keys = keysIn(group)
    // A failed WATCH still takes effect and would abort the next EXEC, so clear it.
    if ((await caller.send('WATCH', ...keys)).outcome !== 'ok') return void (await caller.send('UNWATCH'))
    const read = readOf(group)
    const seen = await round.call(this.#self.caller, read, async () => mapped(await caller.send('MGET', ...keys), list))
    if (seen.outcome !== 'ok') return void (await caller.send('UNWATCH'))
    const expects = valuesOf(group, seen.output)
    await this.#execute(round, caller, inputOf(group, transactionSteps(group, this.#newValue), expects))
  }

  /**
   * Runs a transaction as a script, half the time as a compare-and-set. Unlike WATCH, a script compares values, so a
   * failed condition is checked too.
   */
  async #script(round: Round, caller: RespCaller): Promise<void> {
    const { random } = this.#self
    const group = random.pick(round.keys.groups)
    const seen = random.chance(0.5) ? await this.#send(round, caller, scriptCommand('EVAL_RO', readOf(group))) : null
    const expects = seen?.outcome === 'ok' ? valuesOf(group, seen.output) : {}
    const input = inputOf(group, transactionSteps(group, this.#newValue), expects)
    await this.#send(round, caller, scriptCommand(random.chance(0.5) ? 'EVAL' : 'EVALSHA', input))
  }

  /** Sends MULTI, the steps and EXEC as one pipeline. */
  async #execute(round: Round, caller: RespCaller, input: ChaosInput): Promise<void> {
    if (input.op !== 'transaction') return
    const isWatched = Object.keys(input.expects).length > 0
    await round.call(this.#self.caller, input, async (): Promise<Answer> => {
      const queued = [['MULTI'], ...input.steps.map(argsOf)].map((args) => caller.send(...args))
      const [executed] = await Promise.all([caller.send('EXEC'), ...queued])
      // WATCH detects writes, not value changes, so an aborted EXEC doesn't imply that any value differs.
      if (isWatched && executed.outcome === 'ok' && executed.output === null) return { outcome: 'rejected' }
      return mapped(executed, list)
    })
  }
}

function keysIn({ values, counter }: KeyGroup): readonly string[] {
  return [...values, counter]
}

function readOf(group: KeyGroup): TransactionInput {
  return inputOf(
    group,
    keysIn(group).map((key) => ({ op: 'get', key })),
  )
}

/** @param output - the output of the `readOf` transaction */
function valuesOf(group: KeyGroup, output: ChaosOutput): TransactionInput['expects'] {
  return Object.fromEntries(keysIn(group).map((key, at) => [key, (output as readonly (string | null)[])[at] ?? null]))
}

function mapped(answer: Answer<Reply>, output: NonNullable<Command['output']>): Answer {
  return answer.outcome === 'ok' ? { outcome: 'ok', output: output(answer.output) } : answer
}
