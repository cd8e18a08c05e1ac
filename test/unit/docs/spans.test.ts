// Checks the spans and attributes in the monitoring guide against the code.
import { expect, it } from 'vitest'
import { filesIn, read } from './references.js'

const sources = filesIn('src/node', /\.ts$/).map(read)
const captured = (text: string, pattern: RegExp) => Array.from(text.matchAll(pattern), ([, name = '']) => name)

const inCode = captured(sources.join('\n'), /'raft\.([\w.]+)'/g)
const inGuide = captured(read('docs/how-to/watch-a-cluster.md'), /`raft\.([\w.]+)`/g)

it('watch-a-cluster.md lists every span and attribute that the code names in full', () => {
  expect(inCode).not.toEqual([])
  expect(inCode.filter((name) => !inGuide.includes(name))).toEqual([])
})

it('every span and attribute in watch-a-cluster.md exists in the code', () => {
  // The spans of stages and messages get their names from a template.
  const withTemplates = sources.filter((source) => source.includes('`raft.${'))
  const known = [...inCode, ...captured(withTemplates.join('\n'), /'(\w+)'/g)]
  expect(inGuide.filter((name) => !known.includes(name))).toEqual([])
})
