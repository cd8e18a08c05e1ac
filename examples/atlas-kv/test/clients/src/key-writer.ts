// Writes keys with an in-process client until stopped.
import { setTimeout as wait } from 'node:timers/promises'
import type { KeyWriter } from './trial-cluster.js'

/** Delay before the next write after an error. */
const PAUSE_MS = 20

/** @param set - writes a key and resolves when the write is acknowledged */
export function writeKeys(prefix: string, set: (key: string, value: string) => Promise<unknown>): KeyWriter {
  const acknowledged: string[] = []
  const errors = new Map<string, number>()
  let isEnding = false
  const write = async (): Promise<void> => {
    for (let i = 0; !isEnding; i++) {
      const key = `${prefix}-${i}`
      try {
        await set(key, key)
        acknowledged.push(key)
      } catch (error) {
        const text = String(error)
        errors.set(text, (errors.get(text) ?? 0) + 1)
        await wait(PAUSE_MS)
      }
    }
  }
  const done = write()
  const end = (): Promise<void> => {
    isEnding = true
    return done
  }
  return { acknowledged, errors, end }
}
