// Parses a declaration's doc comment. As in editors, an undocumented member inherits the comment from the interface
// that its class implements.
import ts from 'typescript'

const TAG = /(?:^|\s)@(param|returns|throws|example|defaultValue|template|see)(?=\s|$)/

/** Returns `{ text, params: Map, returns, throws, example, defaultValue }`. Missing parts are empty. */
export function commentOf(symbol, checker) {
  const tags = symbol.getJsDocTags(checker).map(({ name, text }) => `@${name} ${ts.displayPartsToString(text)}`)
  const written = [ts.displayPartsToString(symbol.getDocumentationComment(checker)), ...tags].join('\n')
  // Strip hazard references, which are only meaningful to maintainers.
  const whole = written.replace(/ \(H\d+(, H\d+)*\)/g, '').replace(/\bdocs\/([\w/-]+)\.md\b/g, '[$1](../../$1.md)')
  // A tag may follow a sentence on the same line.
  const [text, ...pieces] = whole.split(TAG)
  const comment = { text: text.trim(), params: new Map(), returns: '', throws: '', example: '', defaultValue: '' }
  for (let at = 0; at < pieces.length; at += 2) {
    const name = pieces[at]
    const body = pieces[at + 1].trim()
    const [, param, about] = /^(\w+)\s*(?:-\s+)?([^]*)$/.exec(body) ?? []
    if (name === 'param') comment.params.set(param, about)
    else comment[name] = body
  }
  return comment
}

/** Collapses text to one line, for a table cell. */
export function inOneLine(text) {
  return text
    .replace(/\n\s*- /g, '<br>')
    .replace(/^- /, '')
    .replace(/\s*\n\s*/g, ' ')
    .replaceAll('|', '\\|')
}
