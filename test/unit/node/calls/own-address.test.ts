import { expect, it } from 'vitest'
import { bootstrapConfiguration } from '../../../../src/core/configuration.js'
import { RaftError, type RaftErrorCode } from '../../../../src/base/errors.js'
import { OwnAddress } from '../../../../src/node/calls/own-address.js'
import type { Membership } from '../../../../src/node/calls/membership.js'
import { PendingCalls } from '../../../../src/node/calls/pending-call.js'
import { FakeRuntime, NO_TRANSPORT } from '../../../support/fake-runtime.js'
import { TestClock } from '../../../support/test-cluster.js'

/** Builds a follower that is configured with the address `told`, while the cluster has it at `known`. */
function follower(told: string, known: string, now: () => number, change: Membership['change']): OwnAddress {
  const transport = { ...NO_TRANSPORT, answersAt: async () => true }
  const runtime = new FakeRuntime({
    transport,
    addresses: { a: told },
    clock: Object.assign(new TestClock(), { now }),
  })
  runtime.configuration = bootstrapConfiguration([{ id: 'a', address: known }])
  runtime.state.leaderId = 'b'
  return new OwnAddress(runtime, { isIdle: true, change }, new PendingCalls(runtime.clock))
}

/** Returns whether the follower requests an address change. */
function asks(told: string, known: string): boolean {
  let isAsked = false
  const change: Membership['change'] = async () => {
    isAsked = true
    throw new Error('refused')
  }
  follower(told, known, () => 0, change).updateIfMoved()
  return isAsked
}

/** Returns the times, in seconds, at which the follower requests a change when every request fails with `code`. */
async function asksAt(code: RaftErrorCode, seconds: number): Promise<readonly number[]> {
  const times: number[] = []
  let second = 0
  const own = follower(
    '10.0.0.2:7000',
    '10.0.0.1:7000',
    () => 1000 * second,
    async () => {
      times.push(second)
      throw new RaftError(code, 'refused')
    },
  )
  for (; second <= seconds; second += 1) {
    own.updateIfMoved()
    await new Promise(setImmediate)
  }
  return times
}

it('a member asks to update its address only if the new one is no worse: never from DNS name to IP, or to loopback', () => {
  const better = [
    ['10.0.0.2:7000', '10.0.0.1:7000'],
    ['10.0.0.1:7001', '10.0.0.1:7000'],
    ['b.example:7000', 'a.example:7000'],
    ['a.example:7000', '10.0.0.1:7000'],
    ['[2001:db8::2]:7000', '10.0.0.1:7000'],
    ['127.0.0.1:7001', 'localhost:7000'],
    ['10.0.0.1:7000', '0.0.0.0:7000'],
  ] as const
  const worse = [
    ['10.0.0.1:7000', '10.0.0.1:7000'],
    ['10.0.0.1:7000', 'a.example:7000'],
    ['[2001:db8::2]:7000', 'a.example:7000'],
    ['127.0.0.1:7000', 'a.example:7000'],
    ['localhost:7000', '10.0.0.1:7000'],
    ['[::1]:7000', '10.0.0.1:7000'],
  ] as const
  expect(better.filter(([told, known]) => !asks(told, known))).toEqual([])
  expect(worse.filter(([told, known]) => asks(told, known))).toEqual([])
})

it('a member retries a rejected update of its address with exponential backoff, except after RAFT_CONFIGURATION_PENDING', async () => {
  expect(await asksAt('RAFT_INVALID_CONFIGURATION', 40)).toEqual([0, 1, 3, 7, 15, 31])
  expect(await asksAt('RAFT_CONFIGURATION_PENDING', 5)).toEqual([0, 1, 2, 3, 4, 5])
})
