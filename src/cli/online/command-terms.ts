// Rewrites a node's error for an operator, who has commands and flags instead of the library's methods and options.

const COMMAND_TERMS: Readonly<Record<string, string>> = {
  addMember: 'members add',
  updateMember: 'members update',
  removeMember: 'members remove',
  'status().configuration': 'members list',
  'with force': 'with --force',
}

/** Also matches a quoted word, which is an id or another value of the user's, so that nothing within it is replaced. */
const TERMS = new RegExp(
  `'[^'\\s]*'|(?<!\\S)(?:${Object.keys(COMMAND_TERMS).map(RegExp.escape).join('|')})(?=[,:;]?(?:\\s|$))`,
  'g',
)

export function inCommandTerms(message: string): string {
  return message.replace(TERMS, (term) => COMMAND_TERMS[term] ?? term)
}
