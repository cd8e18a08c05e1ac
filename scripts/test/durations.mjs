// The recorded times of the longest test files, by which a run starts them first. They affect only the order.
import { existsSync, readFileSync, writeFileSync } from 'node:fs'

const FILE = new URL('durations.json', import.meta.url)

/** From this time on, starting a file early gains more than reusing a worker for it. */
export const LONGEST_FROM_SECONDS = 40

/** Returns the seconds by path. */
export function readDurations() {
  return JSON.parse(readFileSync(FILE, 'utf8'))
}

/** Records the longest of these `[path, seconds]` pairs. Files that exist but didn't run keep their time. */
export function writeDurations(pairs) {
  const earlier = Object.entries(readDurations()).filter(([path]) => existsSync(path))
  const longest = [...new Map([...earlier, ...pairs])]
    .filter(([, seconds]) => seconds >= LONGEST_FROM_SECONDS)
    .map(([path, seconds]) => [path, Math.round(seconds)])
    .sort(([one], [other]) => one.localeCompare(other, 'en'))
  writeFileSync(FILE, `${JSON.stringify(Object.fromEntries(longest), null, 2)}\n`)
}
