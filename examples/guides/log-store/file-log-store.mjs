// A minimal LogStore. It rewrites one file on every write, so it slows down as the log grows. For production, it would
// also need a lock between processes.
import { createHash } from 'node:crypto'
import { open, readFile, rename, rm } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { RaftError } from 'helios-raft'
import { termRunsOf } from 'helios-raft/core'

const EMPTY = { hardState: { currentTerm: 0, votedFor: null }, identity: null, baseIndex: 0, baseTerm: 0, entries: [] }
const inUse = new Set()

export class FileLogStore {
  #path
  #isOpen = false
  #state = EMPTY
  #changes = Promise.resolve()

  constructor(path) {
    this.#path = resolve(path)
  }

  async open() {
    if (inUse.has(this.#path)) throw new RaftError('RAFT_LOCKED', `'${this.#path}' is already open: use another file`)
    inUse.add(this.#path)
    this.#isOpen = true
    try {
      this.#state = await load(this.#path)
    } catch (error) {
      await this.close()
      throw error
    }
    const { hardState, identity, baseIndex, baseTerm, entries } = this.#state
    return {
      hardState,
      identity,
      firstIndex: baseIndex + 1,
      lastIndex: baseIndex + entries.length,
      previousTerm: baseTerm,
      termRuns: termRunsOf(entries),
      configurations: entries.filter(({ type }) => type === 'configuration').map(copy),
    }
  }

  async write({ hardState, identity, resetTo, entries = [] }) {
    await this.#change((state) => {
      const next = { ...state }
      if (hardState !== undefined) next.hardState = { ...hardState }
      if (identity !== undefined) next.identity = { ...identity }
      if (resetTo !== undefined) Object.assign(next, { baseIndex: resetTo.index, baseTerm: resetTo.term, entries: [] })
      if (entries.length === 0) return next
      const kept = next.entries.slice(0, entries[0].index - next.baseIndex - 1)
      return { ...next, entries: [...kept, ...entries.map(copy)] }
    })
  }

  async read(first, last, maxBytes) {
    const { baseIndex, entries } = this.#state
    const found = []
    if (first <= baseIndex) return found
    let bytes = 0
    for (const entry of entries.slice(first - baseIndex - 1, last - baseIndex)) {
      bytes += entry.data.byteLength
      if (bytes > maxBytes && found.length > 0) break
      found.push(copy(entry))
    }
    return found
  }

  async compact(index) {
    await this.#change((state) => {
      const { baseIndex, entries } = state
      const last = entries[Math.min(index - baseIndex, entries.length) - 1]
      if (last === undefined) return state
      return { ...state, baseIndex: last.index, baseTerm: last.term, entries: entries.slice(last.index - baseIndex) }
    })
  }

  async close() {
    await this.#changes.catch(() => undefined)
    if (this.#isOpen) inUse.delete(this.#path)
    this.#isOpen = false
  }

  /** Runs changes in order. After a failure, all later ones fail. */
  #change(change) {
    this.#changes = this.#changes.then(async () => {
      const next = change(this.#state)
      await replaceFile(this.#path, encode(next))
      this.#state = next
    })
    return this.#changes
  }
}

const copy = (entry) => ({ ...entry, data: new Uint8Array(entry.data) })
const digestOf = (text) => createHash('sha256').update(text).digest('hex')

/** The first line is a checksum, because the node can't tell a damaged entry from an intact one. */
function encode({ entries, ...rest }) {
  const text = JSON.stringify({
    ...rest,
    entries: entries.map((entry) => ({ ...entry, data: Buffer.from(entry.data).toString('base64') })),
  })
  return `${digestOf(text)}\n${text}`
}

async function load(path) {
  const content = await readFile(path, 'utf8').catch((error) => {
    if (error.code === 'ENOENT') return null // a new store
    throw new RaftError('RAFT_STORAGE', `'${path}' can't be read (${error.code}): check the disk`, { cause: error })
  })
  if (content === null) return EMPTY
  const [digest, text = ''] = content.split('\n')
  if (digestOf(text) !== digest) throw new RaftError('RAFT_CORRUPTION', `'${path}' is damaged: leave this node off`)
  const { entries, ...rest } = JSON.parse(text)
  return { ...rest, entries: entries.map((entry) => copy({ ...entry, data: Buffer.from(entry.data, 'base64') })) }
}

/** A power cut leaves the old content or the new. */
async function replaceFile(path, content) {
  const temporary = `${path}.tmp`
  await writeSynced(temporary, (file) => file.writeFile(content), 'w').catch(async (error) => {
    await rm(temporary, { force: true }) // a partial file could keep the disk full
    throw error
  })
  await rename(temporary, path)
  if (process.platform === 'win32') return // Windows can't sync a directory
  await writeSynced(dirname(path), () => undefined, 'r')
}

async function writeSynced(path, fill, flags) {
  const file = await open(path, flags, 0o600)
  try {
    await fill(file)
    await file.sync()
  } finally {
    await file.close()
  }
}
