// Runs one input against a target and reports any failure: an undocumented error, an unhandled rejection, or excessive
// time or memory.
import { getHeapStatistics } from 'node:v8'
import type { FuzzTarget } from './target.js'

/** CPU time limit per input. Ample for any 64 KiB input, but too short for a quadratic loop. */
const MAX_CPU_MS = 1_000
/** Number of retries for a slow input, since JIT compilation or garbage collection may have caused the delay. */
const SLOW_INPUT_RETRIES = 3
/** Allocation limit per input: this fixed allowance, plus an allowance per input byte. */
const BASE_ALLOCATION_BYTES = 8 * 1024 * 1024
const MAX_ALLOCATION_PER_BYTE = 512

export interface Outcome {
  /** Whether the parser accepted the input. */
  readonly isTaken: boolean
  /** Description of the failure, or null if there was none. */
  readonly fault: string | null
}

const REFUSED: Outcome = { isTaken: false, fault: null }
const TAKEN: Outcome = { isTaken: true, fault: null }

/** Unhandled rejections seen since `watchRejections` was called. */
let rejections: unknown[] = []

/** Collects unhandled rejections until the returned function is called. */
export function watchRejections(): () => void {
  const listener = (error: unknown): void => void rejections.push(error)
  process.on('unhandledRejection', listener)
  return () => void process.off('unhandledRejection', listener)
}

/** Runs one input and returns the outcome. Never rejects. */
export async function runTrial(target: FuzzTarget, input: Uint8Array): Promise<Outcome> {
  const usedBefore = usedBytes()
  const startedAt = performance.now()
  const outcome = await feedOnce(target, input)
  if (outcome.fault !== null) return outcome
  const grown = usedBytes() - usedBefore
  if (grown > (target.freeBytes ?? BASE_ALLOCATION_BYTES) + MAX_ALLOCATION_PER_BYTE * input.length) {
    return { ...outcome, fault: `it allocated ${Math.round(grown / 1024)} KiB` }
  }
  if (performance.now() - startedAt <= MAX_CPU_MS) return outcome
  const fastestMs = await fastest(target, input)
  return fastestMs <= MAX_CPU_MS ? outcome : { ...outcome, fault: `it took ${Math.round(fastestMs)} ms` }
}

async function feedOnce(target: FuzzTarget, input: Uint8Array): Promise<Outcome> {
  // Pass a copy: the checks may read the input again, and a parser must not modify its input.
  const given = new Uint8Array(input)
  let outcome = TAKEN
  try {
    let answer = target.feed(given)
    if (typeof answer === 'object') {
      answer = await answer.finally(nextTurn)
    }
    if (answer === 'refused') outcome = REFUSED
  } catch (error) {
    outcome = target.isRefusal(error) ? REFUSED : { isTaken: false, fault: describeError(error) }
  }
  const [rejection] = rejections
  if (rejection !== undefined) {
    rejections = []
    return { ...outcome, fault: `unhandled rejection: ${describeError(rejection)}` }
  }
  return Buffer.compare(given, input) === 0 ? outcome : { ...outcome, fault: 'the parser changed its input' }
}

/** Waits one event loop iteration, because Node reports unhandled rejections between iterations. */
function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve))
}

async function fastest(target: FuzzTarget, input: Uint8Array): Promise<number> {
  let fastestMs = Number.POSITIVE_INFINITY
  for (let chance = 0; chance < SLOW_INPUT_RETRIES && fastestMs > MAX_CPU_MS; chance++) {
    const before = process.cpuUsage()
    await feedOnce(target, input)
    const { user, system } = process.cpuUsage(before)
    fastestMs = Math.min(fastestMs, (user + system) / 1_000)
  }
  return fastestMs
}

/**
 * Returns this thread's heap and buffer usage. Garbage collection between two readings can only reduce the measured
 * growth.
 */
export function usedBytes(): number {
  const { used_heap_size: heap, external_memory: external } = getHeapStatistics()
  return heap + external
}

function describeError(error: unknown): string {
  if (!(error instanceof Error)) return `${String(error)} was thrown`
  const place =
    error.stack
      ?.split('\n')
      .find((line) => line.trimStart().startsWith('at '))
      ?.trim() ?? ''
  return `${error.name}: ${error.message} ${place}`.trim()
}
