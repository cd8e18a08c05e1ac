// `npm run demo:picture`: runs the demo and draws its output, with timings, into docs/images/demo.svg.
import { spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { fileURLToPath } from 'node:url'
import { pictureOf } from './terminal-picture.mjs'

const root = fileURLToPath(new URL('../..', import.meta.url))
const FILE = 'docs/images/demo.svg'
const TONES = [
  [/killed/, 'bad'],
  [/^# /, 'dim'],
  [/^Takeover|^Failover|consistent!$/, 'good'],
]

const demo = spawn(process.execPath, [join(root, 'examples/atlas-kv/bin/demo.js')], {
  stdio: ['ignore', 'pipe', 'inherit'],
})
const ended = new Promise((resolve) => demo.once('close', resolve))
const startedMs = performance.now()
const lines = []
for await (const text of createInterface({ input: demo.stdout })) {
  console.log(text)
  const tone = TONES.find(([pattern]) => pattern.test(text))?.[1]
  lines.push({ text, atMs: performance.now() - startedMs, tone })
}
const code = await ended
if (code !== 0) {
  console.error(`the demo ended with ${code}: ${FILE} is unchanged`)
  process.exit(1)
}
writeFileSync(join(root, FILE), pictureOf({ command: 'npm run demo', lines, title: 'npm run demo, as it ran' }))
console.log(`drawn into ${FILE}`)
