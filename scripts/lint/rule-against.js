// Builds a lint rule from selectors and their messages.

/** Returns a rule that reports every node that one of the selectors matches. */
export function ruleAgainst(messagesBySelector) {
  function create(context) {
    const listenerOf = ([selector, message]) => [selector, (node) => context.report({ node, message })]
    return Object.fromEntries(Object.entries(messagesBySelector).map(listenerOf))
  }
  return { meta: { type: 'problem', schema: [] }, create }
}
