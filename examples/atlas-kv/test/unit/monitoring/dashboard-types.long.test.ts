// Type-checks the dashboards against Grafana's types, which takes a few seconds.
import { fileURLToPath } from 'node:url'
import ts from 'typescript'
import { expect, it } from 'vitest'
import { dashboards } from './files.js'

it("the bundled Grafana dashboard files conform to Grafana's TypeScript types", () => {
  const folder = fileURLToPath(new URL('.', import.meta.url))
  const head = "import type { DashboardFile } from './grafana-dashboard.js'\nexport const dashboard: DashboardFile = "
  const texts = new Map(
    [...dashboards].map(([name, dashboard]) => [`${folder}${name}.ts`, head + JSON.stringify(dashboard, null, 1)]),
  )
  const [some = ''] = texts.values()
  texts.set(`${folder}wrong.ts`, some.replace('"orientation"', '"oreintation"'))
  const errors = [...errorsIn(texts)]
  expect(errors).toEqual([[`${folder}wrong.ts`, expect.stringMatching(/'"oreintation"' does not exist/)]])
})

/** Returns the compiler error for each file that has one. */
function errorsIn(texts: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  const options: ts.CompilerOptions = {
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    types: [],
    target: ts.ScriptTarget.ES2022,
    module: ts.ModuleKind.NodeNext,
    moduleResolution: ts.ModuleResolutionKind.NodeNext,
  }
  const host = ts.createCompilerHost(options)
  const { fileExists, readFile } = host
  host.fileExists = (name) => texts.has(name) || fileExists(name)
  host.readFile = (name) => texts.get(name) ?? readFile(name)
  const program = ts.createProgram({ rootNames: [...texts.keys()], options, host })
  const errors = ts.getPreEmitDiagnostics(program).map(({ file, messageText }) => {
    return [file?.fileName ?? '', ts.flattenDiagnosticMessageText(messageText, '\n')] as const
  })
  return new Map(errors)
}
