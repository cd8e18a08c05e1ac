// Tests a short run of `npm run crash -- --level-faults` on the built package, and a run with stale reads that must
// fail.
import { spawn } from 'node:child_process'
import { tmpdir } from 'node:os'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'

/** The timeout is long because each process can take half a minute to start on an overloaded machine. */
const TIMEOUT_MS = 900_000

async function run(path: string, ...args: readonly string[]) {
  const program = spawn(process.execPath, [fileURLToPath(new URL(path, import.meta.url)), ...args], { stdio: 'pipe' })
  const exit = new Promise((resolve) => program.on('exit', resolve))
  const [stdout, stderr] = await Promise.all([text(program.stdout), text(program.stderr)])
  return { code: await exit, stdout, stderr }
}

// Five rounds cover every fault. The run itself fails if a kind of operation or fault is missing.
test(
  'reads, ranges and conditional writes of a ReplicatedLevel are linearizable while its processes are killed, partitioned and paused',
  async () => {
    const { code, stdout, stderr } = await run('../../tools/dist/crash/crash-main.js', '--level-faults', '5')
    expect(stdout, stderr).toMatch(/^store=wal levelFaults=5 (\w+=\d+ )+verdict=ok violations=0\n$/)
    expect(code).toBe(0)
  },
  TIMEOUT_MS,
)

// The first round is a partition, in which the isolated node is asked for a key that the others have just written.
test(
  "the linearizability checker rejects the history of a partitioned ReplicatedLevel that reads with consistency: 'local'",
  async () => {
    const { stdout, stderr } = await run('./main.mjs', 'wal', '1', '1', tmpdir(), 'local')
    expect(stderr).toContain('is not linearizable')
    expect(JSON.parse(stdout)).toMatchObject({ counts: { partitions: 1 }, verdict: 'illegal' })
  },
  TIMEOUT_MS,
)
