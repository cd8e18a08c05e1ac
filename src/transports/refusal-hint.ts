// Reads the hint that a node attaches to a refused hello. See `TransportLocal.accept`.

/** Returns the hint of an error thrown by `accept`; null if it has none. */
export function refusalHintOf(error: unknown): string | null {
  const hint = (error as { readonly hint?: unknown } | null | undefined)?.hint
  return typeof hint === 'string' ? hint : null
}
