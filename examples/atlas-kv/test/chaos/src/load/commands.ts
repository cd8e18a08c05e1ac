// The RESP commands that clients send, each paired with the operation it represents for the checker.
import type { KvInput } from '../../../../../../dist/testing/index.js'
import type { SimulationRandom } from '../../../../../../dist/testing/base/prng.js'
import type { Reply } from '../../../../dist/resp/resp-client.js'
import type { ChaosInput, ChaosOutput, TransactionInput } from '../checker/operations.js'
import { pickWeighted } from './client.js'
import type { KeyGroup, RoundKeys } from './keys.js'

export interface Command {
  readonly args: readonly string[]
  readonly input: ChaosInput
  /**
   * Converts the reply to the operation's output.
   * @defaultValue the reply itself
   */
  readonly output?: (reply: Reply) => ChaosOutput
}

/** Returns a unique value on each call. */
type NewValue = () => string

/** Returns a random single-key command. */
export function singleCommand(random: SimulationRandom, keys: RoundKeys, newValue: NewValue): Command {
  const key = random.pick(keys.registers)
  const count = random.pick(keys.counters)
  const by = random.integer(1, 3)
  const value = newValue()
  return pickWeighted<Command>(random, [
    [6, { args: ['GET', key], input: { op: 'get', key } }],
    [4, { args: ['SET', key, value], input: { op: 'set', key, value } }],
    [1, { args: ['DEL', key], input: { op: 'del', key } }],
    [
      2,
      {
        args: ['SET', key, value, 'NX'],
        input: { op: 'cas', key, from: null, to: value },
        output: (reply) => reply === 'OK',
      },
    ],
    [1, { args: ['GET', count], input: { op: 'get', key: count } }],
    [3, { args: ['INCRBY', count, String(by)], input: { op: 'add', key: count, by } }],
  ])
}

/** Returns a random command that performs several steps atomically on the keys of a group. */
export function groupCommand(random: SimulationRandom, group: KeyGroup, newValue: NewValue): Command {
  const [a, b] = group.values
  const value = newValue()
  const other = newValue()
  const on = (...steps: readonly KvInput[]): ChaosInput => inputOf(group, steps)
  return pickWeighted<Command>(random, [
    [4, { args: ['MGET', a, b, group.counter], input: on(get(a), get(b), get(group.counter)), output: list }],
    [
      2,
      {
        args: ['MSET', a, value, b, other],
        input: on(set(a, value), set(b, other)),
        output: (ok) => [ok as string, ok as string],
      },
    ],
    [1, { args: ['SET', b, value, 'GET'], input: on(get(b), set(b, value)), output: (old) => [old as string, 'OK'] }],
    [1, { args: ['GETDEL', a], input: on(get(a), del(a)), output: (old) => [old as string, old !== null] }],
  ])
}

/** Returns the steps to queue between MULTI and EXEC: two writes of new values, an increment and a read. */
export function transactionSteps(group: KeyGroup, newValue: NewValue): readonly KvInput[] {
  const [a, b] = group.values
  return [set(a, newValue()), { op: 'add', key: group.counter, by: 1 }, get(b), set(b, newValue())]
}

export function argsOf(step: KvInput): readonly string[] {
  switch (step.op) {
    case 'get':
      return ['GET', step.key]
    case 'del':
      return ['DEL', step.key]
    case 'set':
      return ['SET', step.key, step.value]
    case 'add':
      return ['INCRBY', step.key, String(step.by)]
    case 'cas':
      throw new TypeError('RESP has no command that compares values')
  }
}

export function inputOf(
  { name }: KeyGroup,
  steps: readonly KvInput[],
  expects: Readonly<Record<string, string | null>> = {},
): TransactionInput {
  return { op: 'transaction', group: name, expects, steps }
}

export function list(reply: Reply): ChaosOutput {
  return reply as ChaosOutput
}

function get(key: string): KvInput {
  return { op: 'get', key }
}

function set(key: string, value: string): KvInput {
  return { op: 'set', key, value }
}

function del(key: string): KvInput {
  return { op: 'del', key }
}
