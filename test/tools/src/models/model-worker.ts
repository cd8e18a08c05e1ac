// Worker thread for `npm run modelcheck`: explores models one at a time and posts each result.
import { parentPort, workerData } from 'node:worker_threads'
import { guardNamed } from '../../../../dist/testing/model-checker/removed-guards.js'
import { findModel } from './models.js'
import { searchModel } from './search-model.js'
import { Search, type SearchResult } from '../../../../dist/testing/model-checker/search.js'

/** The `workerData` passed to the thread. */
export interface ModelWorkerSettings {
  readonly bug: string | undefined
}

/** A message from the worker to the main thread. */
export type ModelWorkerMessage =
  | { readonly type: 'progress'; readonly model: string; readonly depth: number; readonly states: number }
  | { readonly type: 'result'; readonly model: string; readonly result: SearchResult; readonly seconds: number }

const { bug } = workerData as ModelWorkerSettings

parentPort?.on('message', (name: string | null) => {
  const model = name === null ? undefined : findModel(name)
  if (model === undefined) {
    parentPort?.close()
    return
  }
  const post = (message: ModelWorkerMessage): void => parentPort?.postMessage(message)
  const beganAt = performance.now()
  const guard = bug === undefined ? null : guardNamed(bug)
  const onDepth = (depth: number, states: number): void => post({ type: 'progress', model: model.name, depth, states })
  // A stuck state on the way would hide the safety violation that a removed guard is meant to show.
  const result = guard === null ? searchModel(model, { onDepth }) : new Search(model, { guard, onDepth }).run()
  post({ type: 'result', model: model.name, result, seconds: (performance.now() - beganAt) / 1_000 })
})
