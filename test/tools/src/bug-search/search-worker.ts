// A worker thread of `npm run bugs`. It runs one seed against one bug per message, and exits on a null message.
import { parentPort } from 'node:worker_threads'
import { runSeedGuarded } from '../sim/guarded-run.js'
import type { SeedVerdict } from './search-plan.js'
import { BUGS } from '../bugs/index.js'

export interface SearchRequest {
  readonly bug: string
  readonly seed: bigint
}

export type SearchResponse = SeedVerdict

parentPort?.on('message', (order: SearchRequest | null) => {
  if (order === null) {
    parentPort?.close()
    return
  }
  const { bug, seed } = order
  void runSeedGuarded(seed, { bug, profile: BUGS[bug]?.profile }).then(({ violation, check }) => {
    const answer: SearchResponse = { violation, check }
    parentPort?.postMessage(answer)
  })
})
