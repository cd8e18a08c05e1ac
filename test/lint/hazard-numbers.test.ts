// Hazard numbers refer to test/hazards-map.md, which users don't have, so only comments may cite them.
// @module-tag slow
import ts from 'typescript'
import { expect, it } from 'vitest'
import { filesIn, read } from '../unit/docs/references.js'

const HAZARD = /\bH\d+\b/

function textsIn(node: ts.Node): string[] {
  // The model checker's table of guards has a field for the number, which is never printed.
  if (ts.isPropertyAssignment(node) && node.name.getText() === 'hazard') return []
  if (ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node)) return [node.text]
  return node.getChildren().flatMap(textsIn)
}

it('no message or test name in src cites a hazard number', () => {
  const files = filesIn('src', /\.ts$/).filter((file) => HAZARD.test(read(file)))
  const texts = files.flatMap((file) => textsIn(ts.createSourceFile(file, read(file), ts.ScriptTarget.Latest, true)))
  expect(texts).not.toEqual([])
  expect(texts.filter((text) => HAZARD.test(text))).toEqual([])
})
