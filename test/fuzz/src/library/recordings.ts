// Fuzz targets for the inputs of `replay` and the simulator: flight recordings, traces, scripts and seed lists.
import { type CoreEvent, Output, RaftCore } from '../../../../dist/core/index.js'
import { crc32 } from '../../../../dist/codec/crc32.js'
import { type CoreObserver, type CoreStart, INTERNALS } from '../../../../dist/node/runtime/internals.js'
import { FRAME_HEADER_BYTES } from '../../../../dist/testing/flight/flight-format.js'
import { flightRecorder } from '../../../../dist/testing/flight/flight-recorder.js'
import { replay } from '../../../../dist/testing/flight/replay.js'
import { parseScript, printScript, ScriptError } from '../../../tools/dist/plan/script.js'
import { formatCorpus, parseCorpus } from '../../../tools/dist/sim/corpus.js'
import { runSeed } from '../../../tools/dist/sim/run-seed.js'
import { isErrorWithCode } from '../harness/refusals.js'
import { inChunks } from '../harness/streams.js'
import { expectRoundTrip, expect, type FuzzTarget } from '../harness/target.js'

const MEMBERS = [{ id: 'a', address: 'a:1', suffrage: 'voter' as const }]
const START: CoreStart = {
  options: {
    id: 'a',
    electionTimeoutMs: 300,
    heartbeatIntervalMs: 100,
    seed: 7,
    boot: 1,
    maxClockDriftRatio: 0.1,
    appendEntries: 100,
    inflightMessages: 8,
  },
  restored: {
    hardState: { currentTerm: 0, votedFor: null },
    firstIndex: 1,
    lastIndex: 0,
    previousTerm: 0,
    termRuns: [],
    logTime: 0,
    configuration: { index: 0, configuration: { members: MEMBERS, votersOutgoing: [] } },
  },
  now: 1_000,
}

/** Returns the flight recording of a single voter that is elected and accepts one command. */
function recorded(redactPayloads: boolean): Uint8Array {
  const recorder = flightRecorder({ redactPayloads })
  const end = recorder.attach?.({ id: 'a' } as never) as () => void
  const silent = { debug: () => {}, info: () => {}, warn: () => {}, error: () => {} }
  const watching = recorder as unknown as { [INTERNALS](node: object): Required<CoreObserver> }
  const observer = watching[INTERNALS]({ logger: silent }) as {
    [Name in keyof CoreObserver]-?: NonNullable<CoreObserver[Name]>
  }
  observer.observeStart(START)
  const core = new RaftCore(START.options, START.restored, START.now)
  observer.observe(core.state, null, null)
  const step = (event: CoreEvent): void => {
    observer.observeHandOut(core.state)
    observer.observe(core.state, event, core.step(event, new Output()))
  }
  const now = 10_000
  step({ type: 'tick', now })
  for (let tries = 0; core.state.role !== 'leader' && tries < 5; tries++) {
    const { currentTerm, votedFor, epoch } = core.state
    step({ type: 'persisted', now, hardState: { currentTerm, votedFor }, index: 0, epoch })
  }
  const commands = [new Uint8Array(9).fill(120)]
  step({ type: 'propose', now, wallTime: 1e12, id: 1, entryType: 'command', commands })
  step({ type: 'persisted', now, hardState: null, index: core.state.log.lastIndex, epoch: core.state.epoch })
  end()
  return recorder.dump()
}

const flights: FuzzTarget = {
  name: 'flights',
  samples: () => [recorded(false), recorded(true)],
  seal(input) {
    const view = new DataView(input.buffer, input.byteOffset, input.byteLength)
    for (let at = 0; at + FRAME_HEADER_BYTES <= input.length;) {
      const end = at + FRAME_HEADER_BYTES + view.getUint32(at + 1)
      if (end > input.length) return
      view.setUint32(at + 5, crc32(input.subarray(at + FRAME_HEADER_BYTES, end)))
      at = end
    }
  },
  async feed(input) {
    const whole = await replay(input, { onStep: () => {} })
    const cut = await replay(inChunks(input, 100))
    expect(JSON.stringify(whole) === JSON.stringify(cut), 'smaller chunks are replayed in another way')
  },
  // A redacted payload is stored only as a length, so a small input can allocate a lot.
  freeBytes: 300 * 1024 * 1024,
  isRefusal: isErrorWithCode('RAFT_CORRUPTION', 'RAFT_VERSION'),
}

/** Number of trace lines in the sample: the header and the first steps of all nodes. */
const TRACE_LINES = 40
const SHORT_RUN = 'seed 22\nset durationMs 2000\nat 1000 call on=leader client=1 timeoutMs=500 propose=1/8'

async function traced(): Promise<readonly Uint8Array[]> {
  const lines: string[] = []
  const plan = parseScript(SHORT_RUN)
  await runSeed(plan.seed, { plan, onTrace: (line) => lines.push(line) })
  const end = JSON.stringify({ ...JSON.parse(lines.at(-1) ?? ''), number: TRACE_LINES + 1 })
  return [Buffer.from([...lines.slice(0, TRACE_LINES), end].join('\n'))]
}

const traces: FuzzTarget = {
  name: 'traces',
  samples: traced,
  words: ['null', '[]', '{}', '{"step":"end"}', '\n', '"event":', '"node":"n1"'],
  feed: async (input) => void (await replay(Buffer.from(input).toString(), { onStep: () => {} })),
  isRefusal: isErrorWithCode('RAFT_CORRUPTION', 'RAFT_VERSION'),
}

const SCRIPT = `# A story
seed 46
found leader-completeness with commit-old-term

set shape.voters 5
set shape.options.limits.appendEntries 1
set links.latencyMs [30,300]

at 7353 cut from=n3 to=n2
at 7716 crash node=n3 afterEffects=2
at 8000 partition groups=n1,n2|n3
at 9000 members voters=n1,n2 learners=n3 via=n1
at 9100 address node=n2 is=silent forMs=20
at 9200 link lossRatio=0.5 duplicateRatio=0.1 latencyMs=1..20
at 36343 call on=n2 client=5 timeoutMs=10580 read=local minIndex=4 slow=yes
at 36344 call on=leader client=5 timeoutMs=10 propose=7/4,8/90
`

const scripts: FuzzTarget = {
  name: 'simulator-scripts',
  samples: () => [Buffer.from(SCRIPT)],
  words: ['at ', 'set ', '=', ',', '|', '..', 'n1', 'leader', 'call ', 'heal', 'shape.options', '\n'],
  feed(input) {
    const plan = parseScript(Buffer.from(input).toString())
    expectRoundTrip(
      plan,
      (value) => Buffer.from(printScript(value)),
      (bytes) => parseScript(Buffer.from(bytes).toString()),
    )
  },
  isRefusal: (error) => error instanceof ScriptError,
}

const seedLists: FuzzTarget = {
  name: 'seed-lists',
  samples: () => [Buffer.from('# Seeds\n12 leader-change crash\n18446744073709551615 heal\n')],
  feed: (input) =>
    expectRoundTrip(
      parseCorpus(Buffer.from(input).toString()),
      (seeds) => Buffer.from(formatCorpus(seeds)),
      (bytes) => parseCorpus(Buffer.from(bytes).toString()),
    ),
  isRefusal: (error) => error instanceof RangeError && error.message.startsWith('line '),
}

export const RECORDING_TARGETS: readonly FuzzTarget[] = [flights, traces, scripts, seedLists]
