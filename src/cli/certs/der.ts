// The few parts of DER (ITU-T X.690) that a certificate needs, because Node.js can read certificates but not create
// them. Decodes only what Node.js has already parsed, so it checks nothing.

export const TAG = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  objectId: 0x06,
  utf8String: 0x0c,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
} as const

/** In a length, this bit announces further length bytes. In an object identifier, it continues the number. */
const MORE = 0x80

export function element(tag: number, ...parts: readonly Buffer[]): Buffer {
  const content = Buffer.concat(parts)
  const digits = digitsOf(content.length, 256)
  const length = content.length < MORE ? digits : [MORE + digits.length, ...digits]
  return Buffer.concat([Buffer.of(tag, ...length), content])
}

export function sequence(...parts: readonly Buffer[]): Buffer {
  return element(TAG.sequence, ...parts)
}

export function objectId(dotted: string): Buffer {
  const [first = 0, second = 0, ...rest] = dotted.split('.').map(Number)
  const bytes = [40 * first + second, ...rest].flatMap((number) =>
    digitsOf(number, 128).map((digit, at, { length }) => (at < length - 1 ? MORE + digit : digit)),
  )
  return element(TAG.objectId, Buffer.from(bytes))
}

/** Encodes a time in whole seconds. RFC 5280 demands a two-digit year until 2049. */
export function time(date: Date): Buffer {
  const text = date.toISOString().replace(/[-:T]|\.\d+/g, '')
  return date.getUTCFullYear() < 2050
    ? element(TAG.utcTime, Buffer.from(text.slice(2)))
    : element(TAG.generalizedTime, Buffer.from(text))
}

/** Returns the elements within a sequence, each with its tag and length. */
export function childrenOf(parent: Buffer): readonly Buffer[] {
  const children: Buffer[] = []
  for (let rest = contentOf(parent); rest.length > 0;) {
    const { end } = boundsOf(rest)
    children.push(rest.subarray(0, end))
    rest = rest.subarray(end)
  }
  return children
}

export function contentOf(encoded: Buffer): Buffer {
  const { start, end } = boundsOf(encoded)
  return encoded.subarray(start, end)
}

/** Locates the content of the first element. */
function boundsOf(bytes: Buffer): { readonly start: number; readonly end: number } {
  const first = bytes.readUInt8(1)
  if (first < MORE) return { start: 2, end: 2 + first }
  const start = 2 + first - MORE
  return { start, end: start + bytes.readUIntBE(2, first - MORE) }
}

/** Returns the digits of a number, the most significant first. */
function digitsOf(number: number, base: number): readonly number[] {
  return number < base ? [number] : [...digitsOf(Math.floor(number / base), base), number % base]
}
