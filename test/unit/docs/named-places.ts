// Names in the cells of a table of the docs, held against what there is: files, functions in them, titles of tests, and what the
// simulator knows. Reads sources as text.
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = fileURLToPath(new URL('../../..', import.meta.url))
/** Everything of the simulator: its seeded bugs, profiles and checks are strings or keys in it. */
const simulator = filesIn('src/testing', /\.ts$/)
  .map((file) => read(file))
  .join('\n')

/**
 * `judge` is asked about each name in code quotes that is no path, with the file before it. `isExact` wants whole titles; without it a
 * part of one will do.
 */
export function complaintsIn(
  cell: string,
  judge: (name: string, file: string | null) => string | null,
  { isExact = false }: { readonly isExact?: boolean } = {},
): readonly string[] {
  const complaints: (string | null)[] = []
  let file: string | null = null
  for (const [, code, title] of cell.matchAll(/`([^`]+)`|"([^"]+)"/g)) {
    if (title !== undefined) {
      if (file === null) complaints.push(`no file stands before "${title}"`)
      else if (!hasTitle(textOf(file), title, isExact)) complaints.push(`${file} has no test "${title}"`)
    } else if (code?.includes('/') === true) {
      file = placeOf(code) === null ? null : code
      if (file === null) complaints.push(`there is no ${code}`)
    } else complaints.push(judge(code ?? '', file))
  }
  return complaints.filter((complaint) => complaint !== null)
}

function hasTitle(source: string, title: string, isExact: boolean): boolean {
  return isExact ? ["'", '"', '`'].some((quote) => source.includes(`${quote}${title}${quote}`)) : source.includes(title)
}

/** The page leaves `src/`, `test/` and `examples/` out. */
function placeOf(path: string): string | null {
  return (
    ['src', 'test', 'examples'].map((folder) => join(folder, path)).find((place) => existsSync(join(root, place))) ??
    null
  )
}

/** A file without its comments; nothing for a folder. */
export function textOf(path: string): string {
  const place = placeOf(path)
  if (place === null || statSync(join(root, place)).isDirectory()) return ''
  return read(place)
    .replace(/^\s*(\/\/|\/?\*).*$/gm, '')
    .replaceAll("\\'", "'")
}

/** Whether a function, type or constant of the file has the name, or a member of a class or table in it. */
export function declares(source: string, name: string): boolean {
  const top = `(?:export )?(?:async )?(?:function\\*?|const|class|interface|type) ${name}\\b`
  const member = ` {2}(?:(?:static|async|get|readonly) )*\\*?${name}\\??[(<:=;! ]`
  return new RegExp(`^(?:${top}|${member})`, 'm').test(source)
}

/** The name of a seeded bug, a profile or a check. */
export function isOfSimulator(name: string): boolean {
  return new RegExp(`'${name}'|\\b${name}: `).test(simulator)
}

export function read(path: string): string {
  return readFileSync(join(root, path), 'utf8')
}

export function filesIn(folder: string, name: RegExp): readonly string[] {
  const files = readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
  return files.filter((file) => name.test(file) && !file.includes('node_modules')).map((file) => join(folder, file))
}
