// The first line of a script may name its language and flags: `#!lua flags=no-writes`.

const FLAGS: ReadonlySet<string> = new Set([
  'no-writes',
  'allow-oom',
  'allow-stale',
  'no-cluster',
  'allow-cross-slot-keys',
])
const LINE_FEED = 10

interface Shebang {
  /** The script with the shebang text removed. Its newline is kept, so that line numbers in errors stay correct. */
  readonly code: Uint8Array
  readonly isReadOnly: boolean
}

/** Parses the shebang line, if there is one. Returns Redis's error text if it is invalid. */
export function readShebang(text: Uint8Array): Shebang | string {
  if (text[0] !== 0x23 || text[1] !== 0x21) return { code: text, isReadOnly: false }
  const end = text.indexOf(LINE_FEED)
  if (end < 0) return 'ERR Invalid script shebang'
  const [engine = '', ...options] = Buffer.from(text.subarray(0, end)).toString('latin1').trimEnd().split(/ +/)
  if (engine !== '#!lua') return `ERR Unexpected engine in script shebang: ${engine}`
  const flags: string[] = []
  for (const option of options) {
    if (!option.startsWith('flags=')) return `ERR Unknown lua shebang option: ${option}`
    flags.push(...option.slice('flags='.length).split(',').filter(Boolean))
  }
  const unknown = flags.find((flag) => !FLAGS.has(flag))
  if (unknown !== undefined) return `ERR Unexpected flag in script shebang: ${unknown}`
  return { code: text.subarray(end), isReadOnly: flags.includes('no-writes') }
}
