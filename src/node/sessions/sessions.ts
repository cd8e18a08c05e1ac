// Opens and resumes sessions for this node's clients, and gives each a queue of its own. Keeps no list of them: the sessions are
// in the replicated table.
import type { Clock } from '../../interfaces/clock.js'
import type { Codec } from '../../interfaces/codec.js'
import type { ResolvedProposeOptions, ResolvedSessionOptions } from '../options/call-options.js'
import type { SettingValues } from '../options/settings.js'
import type { NodeRules } from '../rules/node-rules.js'
import type { Spans } from '../options/spans.js'
import type { PendingCalls } from '../calls/pending-call.js'
import type { Proposal, ProposalCall } from '../proposals/proposal-call.js'
import { ClientSession, type Session } from './session.js'
import { encodeSessionEntry } from '../replicated/session-entry.js'
import { SessionQueue } from './session-queue.js'
import type { SessionReply } from '../replicated/session-table.js'

/** A proposal without an answer is sent again after this many election timeouts. */
const ATTEMPT_TIMEOUTS = 4

interface SessionsContext {
  readonly calls: PendingCalls
  /** Null where nobody traces. */
  readonly spans: Spans | null
  readonly rules: NodeRules
  readonly clock: Clock
  readonly settings: Pick<SettingValues, 'electionTimeoutMs' | 'heartbeatIntervalMs'>
  readonly forwardProposals: boolean
  /** Names this run of this node, and no other run anywhere. */
  readonly runId: string
  readonly resultCodec: Codec<unknown>
  submit(proposal: Proposal, options: ResolvedProposeOptions): ProposalCall
  /** @throws RaftError RAFT_OVERLOADED, RAFT_TOO_LARGE */
  reserve(sizeBytes: number, isHeld: boolean): void
  unreserve(sizeBytes: number): void
}

export class Sessions {
  readonly #context: SessionsContext
  #opened = 0

  constructor(context: SessionsContext) {
    this.#context = context
  }

  /** @throws RaftError */
  async open(
    { id: wanted, openedAt, ttlMs, forgetAbandonedCalls, ...call }: ResolvedSessionOptions,
    encode: (commands: readonly unknown[]) => Uint8Array[],
  ): Promise<Session<unknown, unknown>> {
    this.#opened += 1
    const id = wanted ?? `${this.#context.runId}.${this.#opened}`
    const queue = this.#makeQueue()
    // Encoded now, so that the call itself refuses a wrong id.
    const entry = encodeSessionEntry({ type: 'open', id, openedAt, ttlMs })
    queue.checkRoom(entry.length)
    const opened = await queue.add(
      {
        what: `the request to open session '${id}'`,
        sequence: null,
        mayHaveRun: false,
        count: 1,
        sizeBytes: entry.length,
        entries: () => [entry],
        hasNews: () => false,
        resultOf: ([reply]) => reply,
        onEnd: () => undefined,
      },
      call,
    )
    const { rules, resultCodec } = this.#context
    return new ClientSession({
      ...{ id, queue, encode, resultCodec, rules, forgetAbandonedCalls },
      opened: opened as Extract<SessionReply, { readonly type: 'opened' }>,
    })
  }

  #makeQueue(): SessionQueue {
    const { calls, spans, clock, settings, forwardProposals, submit, reserve, unreserve } = this.#context
    return new SessionQueue({
      ...{ calls, spans, clock, forwardProposals, reserve, unreserve },
      retryMs: () => settings.heartbeatIntervalMs / 2,
      attemptMs: () => ATTEMPT_TIMEOUTS * settings.electionTimeoutMs,
      submit: (commands, options) => submit({ entryType: 'session', commands, isMany: true }, options),
    })
  }
}
