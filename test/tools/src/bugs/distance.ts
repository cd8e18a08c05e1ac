// Seeded bugs that only show between far members or on slow links: an answer that is merely late counts as lost.
import type { Transport } from '../../../../dist/interfaces/transport.js'
import { Proposals } from '../../../../dist/node/proposals/proposals.js'
import { patch } from './patches.js'
import type { BugTable } from './seeded-bug.js'
import { received, tampered } from './tampered-core.js'

export const DISTANCE_BUGS: BugTable = {
  'slow-forward-taken-for-lost': {
    description: 'a session resends a proposal that is still crossing a slow link, and ignores the late answer',
    hazard: 'H93',
    profile: 'regions',
    internals: {},
    patches: [patch(Proposals, 'isInFlight', () => () => false)],
  },
  'late-read-answer-discarded': {
    description: "a follower discards the leader's answer to a read that is older than an election timeout",
    hazard: 'H101',
    profile: 'regions',
    internals: tampered(({ options }) => {
      const askedAt = new Map<number, number>()
      return {
        before: (event) => {
          if (event.type === 'read') askedAt.set(event.id, event.now)
          const answer = received(event, 'readIndexResponse')
          const waitedMs = answer === null ? 0 : event.now - (askedAt.get(answer.number) ?? event.now)
          return waitedMs > options.electionTimeoutMs ? null : event
        },
      }
    }),
  },
  'closed-before-stop-confirmed': {
    description: 'a stopping leader answers no more forwarded proposals while its peers have yet to confirm the stop',
    hazard: 'H20',
    profile: 'regions',
    internals: {},
    wrappers: { transport: deafAfterStopNotice },
  },
}

function deafAfterStopNotice(transport: Transport): Transport {
  let isDeaf = false
  return {
    maxMessageBytes: transport.maxMessageBytes,
    start: (local) => {
      const receive: typeof local.receive = (from, message) => (isDeaf ? undefined : local.receive(from, message))
      // A spread would freeze `hello`, which changes when the node joins a cluster.
      return transport.start(Object.create(local, { receive: { value: receive } }) as typeof local)
    },
    send: (to, message) => transport.send(to, message),
    announceStop: async () => {
      isDeaf = true
      await transport.announceStop?.()
    },
    stop: () => transport.stop(),
  }
}
