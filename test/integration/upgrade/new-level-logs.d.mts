export function rollBackNewLogs(options: { readonly directory: string; readonly earlier: string }): Promise<{
  readonly writes: number
  readonly lost: number
  readonly doubled: number
  readonly problems: readonly string[]
}>
