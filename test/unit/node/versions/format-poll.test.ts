// Which answers count in the poll for format 2.
import { describe, expect, it } from 'vitest'
import type { Receiver } from '../../../../src/node/channels/channels.js'
import { FormatPoll } from '../../../../src/node/versions/format-poll.js'
import { FakeRuntime } from '../../../support/fake-runtime.js'
import { settle, type TestClock } from '../../../support/test-cluster.js'

const ACCEPTS = 1

function pollOfThree() {
  const runtime = new FakeRuntime()
  const members = ['a', 'b', 'c'].map((id) => ({ id, address: id, suffrage: 'voter' as const }))
  runtime.configuration = { members, votersOutgoing: [] }
  const questions = new Map<string | null, Uint8Array>()
  let receiver!: Receiver
  const poll = new FormatPoll(runtime, {
    listen: (_, given) => ((receiver = given), () => {}),
    send: (_, data, to) => void questions.set(to, data),
  })
  const accept = (id: string, question = questions.get(id)!) => {
    receiver.take(id, [question.with(0, ACCEPTS)], 0)
    return settle()
  }
  return { poll, questions, accept, clock: runtime.clock as TestClock }
}

describe('FormatPoll', () => {
  it('a poll finds no member behind when all accept in two rounds', async () => {
    const { poll, accept } = pollOfThree()
    const behind = poll.membersBehind()
    for (const id of 'bcbc') await accept(id)
    expect(await behind).toEqual([])
  })

  it('a member that is rolled back while the poll waits for another is behind, even if its answer is repeated', async () => {
    const { poll, questions, accept, clock } = pollOfThree()
    const behind = poll.membersBehind()
    const first = questions.get('b')
    for (const id of 'bcc') await accept(id)
    await accept('b', first)
    await clock.run(60_000)
    expect(await behind).toEqual(['b'])
  })
})
