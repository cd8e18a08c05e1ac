// Maps a profile's frames in the package's bundles back to their modules, because profiles attribute time by module.
// The bundler names each module in a comment above its code.
import { readFileSync } from 'node:fs'

export interface CallFrame {
  readonly functionName: string
  readonly url: string
  /** Zero-based; -1 if unknown. */
  readonly lineNumber: number
}

const BUNDLE = /^(file:.*\/dist\/)joined\/[^/]+$/
const MODULE_COMMENT = '// dist/'

const linesByUrl = new Map<string, readonly string[]>()

/** Returns the frame with its module's URL, or unchanged if it isn't in a bundle. */
export function unbundled(frame: CallFrame): CallFrame {
  const [, dist] = BUNDLE.exec(frame.url) ?? []
  if (dist === undefined) return frame
  const lines = linesByUrl.get(frame.url) ?? readFileSync(new URL(frame.url), 'utf8').split('\n')
  linesByUrl.set(frame.url, lines)
  const comment = lines.findLast((line, at) => at <= frame.lineNumber && line.startsWith(MODULE_COMMENT))
  if (comment === undefined) return frame
  return { ...frame, url: `${dist}${comment.slice(MODULE_COMMENT.length)}`, lineNumber: -1 }
}
