// Builds an ESLint rule from selectors and their messages.

/** Like `no-restricted-syntax`, whose list a later block of the configuration would replace. */
export function ruleAgainst(messagesBySelector) {
  function create(context) {
    const listenerOf = ([selector, message]) => [selector, (node) => context.report({ node, message })]
    return Object.fromEntries(Object.entries(messagesBySelector).map(listenerOf))
  }
  return { meta: { type: 'problem', schema: [] }, create }
}
