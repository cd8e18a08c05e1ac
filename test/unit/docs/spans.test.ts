// Checks that the monitoring guide lists exactly the spans and attributes that the code has.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'

const root = fileURLToPath(new URL('../../..', import.meta.url))
const read = (file: string): string => readFileSync(join(root, file), 'utf8')
const folder = 'src/node'
const files = readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).filter((name) =>
  name.endsWith('.ts'),
)
const source = files.map((name) => read(join(folder, name))).join('\n')

it('watch-a-cluster.md lists every span and attribute in the code, and no others', () => {
  const named = [...source.matchAll(/'(raft\.[\w.]+)'/g)].map(([, name = '']) => name)
  const stages = /beginStage\(stage: ([^,]+),/.exec(source)?.[1] ?? ''
  const ofStages = [...stages.matchAll(/'(\w+)'/g)].map(([, stage]) => `raft.${stage}`)
  const questions = source.slice(source.indexOf('function requestKeyOf'), source.indexOf('function answeredBy'))
  const ofMessages = [...questions.matchAll(/case '(\w+)'/g)].map(([, type]) => `raft.${type}`)
  expect([named.length > 20, ofStages.length, ofMessages.length]).toEqual([true, 5, 11])
  const shown = [...read('docs/how-to/watch-a-cluster.md').matchAll(/`(raft\.[\w.]+)`/g)].map(([, name = '']) => name)
  expect([...new Set(shown)].sort()).toEqual([...new Set([...named, ...ofStages, ...ofMessages])].sort())
})
