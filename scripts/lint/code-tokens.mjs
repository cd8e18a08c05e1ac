// Measures the size of a TypeScript file in a way that its layout doesn't affect.
import ts from 'typescript'

/** Returns the number of names, keywords and literals. Comments and punctuation, operators included, don't count. */
export function codeTokensOf(text) {
  // Only a parser can tell a comment from text in a template or a regular expression.
  const file = ts.createSourceFile('counted.ts', text, {
    languageVersion: ts.ScriptTarget.Latest,
    jsDocParsingMode: ts.JSDocParsingMode.ParseNone,
  })
  return tokensIn(file, file)
}

function tokensIn(node, file) {
  if (!ts.isToken(node)) return node.getChildren(file).reduce((sum, child) => sum + tokensIn(child, file), 0)
  const isPunctuation = node.kind >= ts.SyntaxKind.FirstPunctuation && node.kind <= ts.SyntaxKind.LastPunctuation
  return isPunctuation || node.kind === ts.SyntaxKind.EndOfFileToken ? 0 : 1
}
