// Lists the differences between earlier releases' types and today's that are accepted.
//
// A new entry needs a maintainer's approval.
// Each entry names an export and quotes its upgrade step. Its edits make the same change in the release's declarations,
// which must then match today's. The narrower results of `cluster.state()` and `db.sublevel()` have steps but no entry,
// because they remain assignable; the frozen programs probe them.

/** The page that contains every entry's `step`. */
export const UPGRADE_STEPS = 'docs/reference/earlier-builds.md'

const MOCKS_STEP =
  'Add `Cluster.deleteRuns`, `Queue.remove`, `LevelStateStats.format` and `uploads`, and `CoreState.initialVersion` to your mocks.'
const UNIONS_STEP =
  'In exhaustive switches and records, add the codes `RAFT_NO_SPACE` and `LEVEL_NO_SPACE`, the finding `lowDisk`, the fault `upgrade`, and the messages `spaceReport` and `supportReport`.'

const insert = (text, { file, after }) => ({ file, from: after, to: `${after} ${text}` })

const SESSION_LIMIT_FINDING = {
  name: 'Finding',
  step: 'In exhaustive switches and records, add the finding `sessionLimit`.',
  edits: [insert("'sessionLimit' |", { file: 'node/diagnosis/finding.d.ts', after: "'diverged' |" })],
}

/** By release. */
export const ACCEPTED_DIFFERENCES = {
  '9c1063a6': [
    {
      name: 'Cluster',
      step: MOCKS_STEP,
      edits: [
        insert(
          'deleteRuns(options: { readonly olderThanMs: number; readonly prefix?: string | undefined }): Promise<number>;',
          { file: 'cluster/types.d.ts', after: 'runOf(key: string): JobRun | null;' },
        ),
      ],
    },
    {
      name: 'Queue',
      step: MOCKS_STEP,
      edits: [
        insert('remove(id: string): Promise<boolean>;', {
          file: 'cluster/queues/types.d.ts',
          after: 'cancel(id: string): Promise<boolean>;',
        }),
      ],
    },
    {
      name: 'LevelStateStats',
      step: MOCKS_STEP,
      edits: [
        insert('readonly format: number; readonly uploads: number;', {
          file: 'abstract-level/types.d.ts',
          after: 'interface LevelStateStats {',
        }),
      ],
    },
    {
      name: 'CoreState',
      step: MOCKS_STEP,
      edits: [
        insert('initialVersion: number;', { file: 'core/state.d.ts', after: 'founding: readonly Member[] | null;' }),
      ],
    },
    {
      name: 'RaftCommandsOptions',
      step: '`apply` of `raftCommands` has a third parameter. Pass `{ version }` if you call it yourself.',
      edits: [
        insert(', context: { readonly version: number }', {
          file: 'testing/property/raft-commands.d.ts',
          after: 'apply(model: Model, command: Command',
        }),
      ],
    },
    {
      name: 'RaftErrorCode',
      step: UNIONS_STEP,
      edits: [insert("'RAFT_NO_SPACE' |", { file: 'errors.d.ts', after: 'type RaftErrorCode =' })],
    },
    {
      name: 'LevelErrorCode',
      step: UNIONS_STEP,
      edits: [insert("'LEVEL_NO_SPACE' |", { file: 'abstract-level/errors.d.ts', after: 'type LevelErrorCode =' })],
    },
    {
      name: 'Finding',
      step: UNIONS_STEP,
      edits: [insert("'lowDisk' |", { file: 'node/diagnosis/finding.d.ts', after: "'fullDisk' |" })],
    },
    SESSION_LIMIT_FINDING,
    {
      name: 'FaultKind',
      step: UNIONS_STEP,
      edits: [
        insert("{ readonly type: 'upgrade'; readonly maxVersion?: number } |", {
          file: 'testing/cluster/fault-plan.d.ts',
          after: 'type FaultKind =',
        }),
      ],
    },
    {
      name: 'Message',
      step: UNIONS_STEP,
      edits: [
        insert(
          `Readonly<{ type: 'spaceReport'; term: number; isAnnouncement: boolean; isFull: boolean; spareBytes: number }> |
           Readonly<{ type: 'supportReport'; term: number; version: number; withoutCommands: string; parts: string }> |`,
          { file: 'core/messages.d.ts', after: 'type Message =' },
        ),
      ],
    },
  ],
  '4c4e4d7e': [SESSION_LIMIT_FINDING],
  '692621eb': [SESSION_LIMIT_FINDING],
  '761343a4': [SESSION_LIMIT_FINDING],
  ca33881c: [SESSION_LIMIT_FINDING],
}
