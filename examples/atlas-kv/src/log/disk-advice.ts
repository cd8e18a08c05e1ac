// Rewrites the Raft node's advice on disk space, so that it names only what an operator of Atlas KV can use. The node
// decides which remedies work, so no other file words such advice.
import type { RaftStatus } from 'helios-raft'

/** Replaces the library's option with the flag, and gives its size in a form that a shell passes as one word. */
export function toAtlasDiskAdvice(text: string): string {
  return text
    .replace(/(?<=limits\.diskReserveBytes to [\d.]+) MiB/g, 'mb')
    .replaceAll('limits.diskReserveBytes', '--disk-reserve')
    .replaceAll('status().diskSpace', 'the log')
}

/** Returns the status with its advice on disk space rewritten. */
export function withAtlasDiskAdvice(status: RaftStatus): RaftStatus {
  const { explanation, diskSpace, snapshotFailure } = status
  return {
    ...status,
    explanation: explanation && toAtlasDiskAdvice(explanation),
    ...(diskSpace?.advice && { diskSpace: { ...diskSpace, advice: toAtlasDiskAdvice(diskSpace.advice) } }),
    ...(snapshotFailure && {
      snapshotFailure: { ...snapshotFailure, reason: toAtlasDiskAdvice(snapshotFailure.reason) },
    }),
  }
}
