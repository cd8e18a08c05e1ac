// The WebAssembly types used here. TypeScript only declares them as part of its browser libraries.

export interface WasmGlobal {
  value: number
}

export interface WasmTable {
  get(at: number): (...values: readonly number[]) => number
  set(at: number, call: unknown): void
  /** Returns the old length. */
  grow(count: number): number
}

interface WasmModule {
  readonly isModule: true
}

export type WasmImports = Record<string, (...values: number[]) => unknown>

interface WasmApi {
  readonly Module: {
    new (bytes: Uint8Array): WasmModule
    imports(module: WasmModule): readonly { readonly name: string }[]
  }
  readonly Instance: new (
    module: WasmModule,
    imports: Readonly<Record<string, WasmImports>>,
  ) => { readonly exports: Readonly<Record<string, unknown>> }
  /** Thrown when the module traps. */
  readonly RuntimeError: new (
    message: string,
  ) => Error
}

export const webAssembly: WasmApi = (globalThis as unknown as { WebAssembly: WasmApi }).WebAssembly
