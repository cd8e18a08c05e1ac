// Type declarations for the parts of this untyped parser that the tests use.
declare module 'parse-prometheus-text-format' {
  export interface ParsedMetric {
    readonly name: string
    readonly help: string
    readonly type: string
    readonly metrics: readonly { readonly value?: string; readonly labels?: Readonly<Record<string, string>> }[]
  }
  export default function parse(text: string): readonly ParsedMetric[]
}
