// The model checker's version of the LogWriter rules: responses wait for all earlier writes, and a crash loses whatever
// is not durable.
import type { Envelope, LogEntry, Output } from 'helios-raft/core'
import { describe, expect, it } from 'vitest'
import { bootstrapConfiguration } from '../../../../src/core/configuration.js'
import { encodeConfiguration } from '../../../../src/core/configuration-codec.js'
import { afterCrash, complete, EMPTY_DISK, submit } from '../../../../src/testing/model-checker/disk.js'

type Handed = Pick<Output, 'append' | 'hardState' | 'messagesAfterPersist' | 'leasePromiseMs'>

const entry = (index: number, term: number): LogEntry => ({
  index,
  term,
  type: 'command',
  timestamp: 0,
  data: new Uint8Array(0),
})
const answer = (to: string): Envelope => ({ to, message: { type: 'requestVoteResponse', term: 1, voteGranted: true } })
const handed = (parts: Partial<Handed>): Handed => ({
  append: undefined,
  hardState: undefined,
  leasePromiseMs: undefined,
  messagesAfterPersist: [],
  ...parts,
})
const DIRECTORY = bootstrapConfiguration([{ id: 'a', address: 'a' }])
const configuration = (index: number, term: number): LogEntry => ({
  ...entry(index, term),
  type: 'configuration',
  data: encodeConfiguration(DIRECTORY),
})
const append = (epoch: number, ...entries: LogEntry[]) => ({ append: { entries, epoch } })

describe('model checker disk', () => {
  it("the model checker's disk lets a response be sent immediately if no write is needed or in flight", () => {
    const { released } = submit(EMPTY_DISK, handed({ messagesAfterPersist: [answer('b')] }))
    expect(released).toEqual([answer('b')])
  })

  it("the model checker's disk delays a response until the in-flight write completes, even if the response needs no write", () => {
    const writing = submit(EMPTY_DISK, handed({ hardState: { currentTerm: 1, votedFor: 'b' } })).disk
    const { disk, released } = submit(writing, handed({ messagesAfterPersist: [answer('b')] }))
    expect(released).toEqual([])
    expect(complete(disk).write.waiting).toEqual([answer('b')])
  })

  it("the model checker's disk delays a response until all earlier writes complete, including queued ones", () => {
    let { disk } = submit(EMPTY_DISK, handed(append(0, entry(1, 1))))
    disk = submit(disk, handed(append(0, entry(2, 1)))).disk
    disk = submit(disk, handed({ messagesAfterPersist: [answer('c')] })).disk
    const first = complete(disk)
    expect(first.write.waiting).toEqual([])
    expect(first.disk.terms).toEqual([1])
    const second = complete(first.disk)
    expect(second.write.waiting).toEqual([answer('c')])
    expect(second.disk.terms).toEqual([1, 1])
  })

  it("the model checker's disk merges writes queued behind an in-flight write, with later entries replacing earlier ones at the same index", () => {
    let { disk } = submit(EMPTY_DISK, handed(append(0, entry(1, 1), entry(2, 1))))
    disk = submit(disk, handed(append(0, entry(3, 1)))).disk
    disk = submit(disk, handed({ ...append(1, entry(2, 2)), hardState: { currentTerm: 2, votedFor: null } })).disk
    const { disk: after } = complete(complete(disk).disk)
    expect(after).toEqual({ ...EMPTY_DISK, hardState: { currentTerm: 2, votedFor: null }, terms: [1, 2] })
  })

  it("the model checker's disk tracks configuration entries, and drops those that are truncated", () => {
    let { disk } = submit(EMPTY_DISK, handed(append(0, entry(1, 1), configuration(2, 1))))
    disk = submit(disk, handed(append(0, configuration(3, 1)))).disk
    disk = complete(disk).disk
    expect(disk.configurations).toEqual([{ index: 2, configuration: DIRECTORY }])
    expect(complete(disk).disk.configurations.map(({ index }) => index)).toEqual([2, 3])
    disk = submit(disk, handed(append(1, entry(3, 2)))).disk
    expect(complete(complete(disk).disk).disk.configurations.map(({ index }) => index)).toEqual([2])
    disk = submit(EMPTY_DISK, handed(append(0, configuration(1, 1)))).disk
    expect(afterCrash(disk, false)).toEqual(EMPTY_DISK)
  })

  it("the model checker's disk loses non-durable writes in a crash", () => {
    let { disk } = submit(EMPTY_DISK, handed(append(0, entry(1, 1))))
    disk = submit(disk, handed(append(0, entry(2, 1)))).disk
    expect(afterCrash(disk, false)).toEqual(EMPTY_DISK)
    expect(afterCrash(disk, true)).toEqual({ ...EMPTY_DISK, terms: [1] })
  })
})
