// What this example uses of `node:sqlite`. Delete this file if your @types/node is version 22 or newer.
declare module 'node:sqlite' {
  type Value = null | number | string | Uint8Array

  export interface StatementSync {
    readonly sourceSQL: string
    all(...values: Value[]): Record<string, Value>[]
    iterate(): IterableIterator<Record<string, Value>>
  }

  export class DatabaseSync {
    constructor(path: string, options?: { readOnly?: boolean })
    exec(sql: string): void
    function(name: string, implementation: () => Value): void
    prepare(sql: string): StatementSync
    close(): void
  }
}
