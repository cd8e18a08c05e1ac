/** The cluster as its leader sees it. */
export interface View {
  /** The leader's id. */
  readonly id: string
  readonly voters: readonly string[]
  /** Members without a vote. */
  readonly others: readonly string[]
  readonly faultTolerance: number
}

export class AppProcesses {
  constructor(directory: string, optionsOf?: (release: string) => { readonly aliveMs?: number })
  readonly running: readonly string[]
  readonly writes: number
  readonly refusals: readonly string[]
  readonly warnings: readonly string[]
  readonly configurations: number
  readonly longestPauseMs: number
  readonly longestCloseMs: number
  bootstrap(ids: readonly string[]): Promise<void>
  add(id: string, options?: { readonly address?: string }): Promise<void>
  start(id: string, options?: { readonly until?: 'isServed' }): Promise<void>
  close(id: string): Promise<void>
  kill(id: string): Promise<void>
  ask<Answer = void>(id: string, type: string, args?: object): Promise<Answer>
  addressOf(id: string): string
  until(what: string, isReached?: (view: View) => boolean): Promise<View>
  newWrite(): Promise<void>
  lost(): Promise<number>
  end(): void
}
