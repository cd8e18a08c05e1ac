// Reads the states of `createStateMachine` from a backup, and prints them, without the application's program.
import { setImmediate } from 'node:timers/promises'
import { isRaftError } from '../../base/errors.js'
import { finishInTurns } from '../../node/application/steps.js'
import { ignore } from '../../base/promises.js'
import { decode } from '../../state-machines/state-snapshot.js'
import { replaceFields } from '../../state-machines/state-table.js'
import { CommandError } from '../command.js'
import type { Terminal } from '../terminal.js'
import { type BackupSummary, readBackup } from './backup-file.js'
import { PlainLines } from './plain-lines.js'
import type { FoundState } from './snapshot-parts.js'
import { recordLines } from './transaction-text.js'

/** Lines are written in pages of about this many characters. */
const PAGE_LENGTH = 64 * 1024

export interface BackupState extends FoundState {
  /** The snapshot of a plain state, until it is printed. Empty for any other state. */
  readonly pieces: Uint8Array[]
}

/** Verifies a backup, and lists its states by name, because members may list their parts in different orders. */
export async function readStates(
  file: string,
  terminal: Terminal,
): Promise<{ readonly backup: BackupSummary; readonly states: readonly BackupState[] }> {
  const states: BackupState[] = []
  const backup = await readBackup(file, terminal, async (state, chunks) => {
    const pieces: Uint8Array[] = []
    if (state.format === 'plain') for await (const chunk of chunks) pieces.push(chunk)
    states.push({ ...state, pieces })
  })
  return { backup, states: states.sort((a, b) => (a.name < b.name ? -1 : 1)) }
}

/** Resolves to false if the reader has closed the pipe. @throws CommandError */
export async function printPlainState(stored: BackupState, terminal: Terminal): Promise<boolean> {
  terminal.begin(`decoding the state '${stored.name}'`)
  const lines = await decodeLines(stored, terminal)
  if (terminal.isInteractive) terminal.endStep()
  else terminal.begin(`exporting the state '${stored.name}'`, { unit: 'lines' })
  const page: string[] = []
  let length = 0
  for (const line of lines) {
    page.push(line)
    length += line.length
    if (length < PAGE_LENGTH) continue
    if (!(await terminal.printJsonLines(page))) return false
    await pause(terminal, page.length)
    page.length = 0
    length = 0
  }
  return await terminal.printJsonLines(page)
}

async function decodeLines({ name, pieces }: BackupState, terminal: Terminal): Promise<Iterable<string>> {
  const state = {}
  const host = { pause: () => pause(terminal, 0), check: ignore, onOneStep: ignore }
  const { values, records } = await finishInTurns(decode(pieces, state), host).catch((error: unknown) => {
    if (!isRaftError(error, 'RAFT_VERSION')) throw error
    throw new CommandError(
      `the state '${name}' is from a newer release, or a wrapper has changed its snapshot: ` +
        'export it with the release that wrote it, or choose another state with --state',
    )
  })
  replaceFields(state, values)
  return [new PlainLines(name, state), recordLines(name, records)].values().flatMap((lines) => lines)
}

/** Lets Ctrl+C and the progress reports through. A write to a file doesn't, because it is synchronous. */
async function pause(terminal: Terminal, doneCount: number): Promise<void> {
  await setImmediate()
  terminal.advance(doneCount)
}
