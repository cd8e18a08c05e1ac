// Runs RESP commands without a network, for testing replies. Writes are applied immediately.
import type { CallOptions } from 'helios-raft'
import type { Access } from '../../src/access/access.js'
import { SignatureVerifier } from '../../src/net/signature-verifier.js'
import { Administration } from '../../src/admin/administration.js'
import { TOO_OLD } from '../../src/resp/data-version.js'
import type { Arguments } from '../../src/resp/arguments.js'
import { commandStep } from '../../src/resp/command-table.js'
import { ReplyWriter } from '../../src/resp/reply-writer.js'
import type { ClientPresence } from '../../src/resp/step.js'
import { DataCapacity, NO_LIMITS } from '../../src/node/data-capacity.js'
import { Transaction } from '../../src/resp/transaction.js'
import type { Session } from '../../src/resp/session.js'
import { NEWEST_VERSION } from '../../src/state-machine/command.js'
import { kvCommandCodec } from '../../src/state-machine/command-codec.js'
import { KvStateMachine } from '../../src/state-machine/kv-state-machine.js'
import { OPEN } from './access.js'
import { applied } from './commands.js'

export const STATUS = {
  id: 'node-1',
  clusterId: 'cluster',
  bootstrapId: 'founding',
  role: 'leader' as const,
  suffrage: 'voter' as const,
  ready: true,
  quorumOk: true,
  leaderContactMs: null,
  leader: { id: 'node-1', address: '127.0.0.1:7000', suffrage: 'voter' as const },
  currentTerm: 3,
  votedFor: 'node-1',
  firstIndex: 1,
  lastIndex: 9,
  persistedIndex: 9,
  commitIndex: 8,
  lastApplied: 7,
  snapshotIndex: 0,
  logBytes: 4096,
  snapshotBytes: 0,
  configuration: {
    members: [
      { id: 'node-1', address: '127.0.0.1:7000', suffrage: 'voter' as const },
      { id: 'node-2', address: '127.0.0.1:7001', suffrage: 'voter' as const },
    ],
    votersOutgoing: [],
  },
  leaseRemainingMs: 0,
  pendingProposals: 2,
  uncommittedBytes: 0,
  peers: [
    {
      id: 'node-2',
      state: 'replicate' as const,
      nextIndex: 9,
      matchIndex: 6,
      inflight: 1,
      lastContactMs: 12.4,
      roundTripMs: 0.41,
      stateVersion: null,
      silent: false,
      behindMs: 0,
      refusal: null,
      lostStore: false,
      lagBytes: 0,
      lostEntries: null,
    },
  ],
  divergence: null,
  explanation: null,
  address: '127.0.0.1:7000',
  wallTimeMs: 1_000_000,
  slowestWriteMs: 0,
  commitMs: null,
  connected: ['node-2'],
  standstill: null,
  faultTolerance: 0,
  largeMessagesLostTo: [],
}

export class CommandRunner {
  readonly machine = new KvStateMachine()
  readonly writer = new ReplyWriter()
  readonly session: Session
  timestamp = 1_000_000
  readonly dataVersion = {
    inForce: NEWEST_VERSION,
    mayRise: false,
    refusal: TOO_OLD,
    rise: async (): Promise<void> => {},
  }
  /** Stub for the node's `replicas` method. */
  replicas: (index: number, count: number, options: CallOptions) => Promise<number> = async () => 2
  client: ClientPresence = { ended: new AbortController().signal, closed: new AbortController().signal }
  #index = 0

  constructor(status: object = STATUS, admin?: Administration, access: Access = OPEN) {
    this.session = {
      id: 7,
      address: '127.0.0.1:5000',
      localAddress: '127.0.0.1:6379',
      isEncrypted: false,
      connectedAt: 0,
      name: '',
      libraryName: '',
      libraryVersion: '',
      lastCommand: '',
      protocol: 2,
      isClosing: false,
      readConsistency: null,
      lastWriteIndex: 0,
      identity: access.guest,
      heldBytes: 0,
      database: 0,
      transaction: new Transaction(),
      host: {
        version: '0.2.0',
        settings: {
          port: 6379,
          readConsistency: 'linearizable',
          followerWrites: 'forward',
          commandBytes: 2 ** 20,
          isRaftEnabled: true,
          maxClients: 10_000,
        },
        isLoading: false,
        dataVersion: this.dataVersion,
        room: new DataCapacity(NO_LIMITS, () => this.machine.state),
        machine: this.machine,
        access,
        gatekeeper: new SignatureVerifier(access, () => 'node-1'),
        admin: admin ?? new Administration({ node: { status: () => status } as never }),
        now: () => 5_000,
        status: () => status as never,
        catchUp: async () => {},
        replicas: (...asked) => this.replicas(...asked),
        sessions: () => [this.session],
        report: () => {},
        counters: {
          connectionsReceived: 1,
          connectionsRejected: 0,
          commandsProcessed: 0,
          clientsEvicted: 0,
          clientsStalled: 0,
          clientsBlocked: 0,
          protocolErrors: 0,
          errors: { BUSY: 0, OOM: 0, CLUSTERDOWN: 0, TIMEOUT: 0, UNKNOWN: 0 },
        },
      },
    }
  }

  /** Runs a command and returns the raw reply as a latin-1 string. */
  run(args: Arguments): string {
    const step = commandStep(args, this.session)
    if (step.kind === 'answer') step.reply(this.writer)
    else if (step.kind === 'call') throw new Error('a call is no command of this runner')
    else if (step.kind === 'read') {
      const parts = step.reply(this.writer, step.query(this.machine.state, this.timestamp))
      for (const _ of parts ?? []);
    } else {
      const command = kvCommandCodec.decode(kvCommandCodec.encode(step.command))
      const context = { index: ++this.#index, term: 1, timestamp: this.timestamp, version: this.dataVersion.inForce }
      step.reply(this.writer, applied(this.machine.apply(command, context)))
    }
    return this.writer.take()
  }

  /** Runs a command that may block and resolves with the raw reply. */
  async ask(...args: readonly string[]): Promise<string> {
    const step = commandStep(
      args.map((arg) => Buffer.from(arg, 'latin1')),
      this.session,
    )
    if (step.kind !== 'call') return this.send(...args)
    const reply = await step.run(this.client)
    if (!('again' in reply)) reply(this.writer)
    return this.writer.take()
  }

  send(...args: readonly string[]): string {
    return this.run(args.map((arg) => Buffer.from(arg, 'latin1')))
  }
}
