// Fuzz targets for Atlas KV's configuration: command lines and the files that a node reads at startup.
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { readCredentials } from '../../../dist/access/credentials.js'
import { resolveAtlasctlOptions } from '../../../dist/config/atlasctl-options.js'
import { parseConfigFile } from '../../../dist/config/config-file.js'
import { resolveAtlasOptions } from '../../../dist/config/options.js'
import { StartError, UsageError } from '../../../dist/config/usage-error.js'
import { readBootstrapRecord } from '../../../dist/server/bootstrap-record.js'
import { expect, type FuzzTarget } from '../../../../../test/fuzz/dist/harness/target.js'

const SERVER = [
  ['--raft-node-id=node-1', '--raft-peers', 'node-2:127.0.0.1:7001,node-3:[::1]:7002', '--listen=:0', '--http', 'off'],
  [
    '--raft-node-id',
    'a',
    '--raft-join',
    'http://h:1,redis://h:2',
    '--election-timeout=1.5s',
    '--insecure',
    '--store=wal',
  ],
]
const OPERATOR = [
  ['members', 'add', 'node-4', 'h:2', '--addr', 'h:1'],
  ['log', 'dump', 'DIR', '--from', '3', '--values'],
  ['recover', '--data-dir', 'DIR', '--members', 'a=h:1', '--dry-run'],
]

/** Creates a command-line target whose input has one argument per line. */
function commandLine(
  name: string,
  lines: readonly (readonly string[])[],
  resolve: (argv: readonly string[], environment: Readonly<Record<string, string>>) => unknown,
): FuzzTarget {
  return {
    name,
    samples: () => lines.map((words) => Buffer.from(words.join('\n'))),
    words: ['\n', '--', '=', ':', ',', 'true', '99999999999d', ':65536', '--help', '--print-config'],
    feed: (input) => void resolve(Buffer.from(input).toString().split('\n'), {}),
    isRefusal: (error) => error instanceof UsageError,
  }
}

/** Writes the input to the file `name` in a temporary folder, calls `use`, and removes the folder. */
async function withFile(name: string, input: Uint8Array, use: (folder: string) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'fuzz-file-'))
  try {
    writeFileSync(join(folder, name), input)
    await use(folder)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

const founding: FuzzTarget = {
  name: 'founding-record',
  samples: () =>
    ['{"founders":[{"id":"a","address":"h:1"}]}\n', '{"founders":null}\n', ''].map((text) => Buffer.from(text)),
  words: ['null', '[]', '{}', '"id":', '"address":'],
  feed: (input) =>
    withFile('founding.json', input, async (folder) => {
      const found = readBootstrapRecord(folder) ?? []
      expect(
        found.every(({ id, address }) => typeof id === 'string' && typeof address === 'string'),
        'a founder has no name or no address',
      )
    }),
  isRefusal: (error) => error instanceof StartError,
}

const users: FuzzTarget = {
  name: 'users-file',
  samples: () => [Buffer.from('# the team\nann admin correct-horse-battery\nbob read  another staple here\r\n')],
  words: ['\n', '\r', '#', ' ', '\t', 'admin', 'write', ':'],
  feed: (input) =>
    withFile('users', input, async (folder) => {
      const { list } = await readCredentials({ password: null, passwordFile: null, usersFile: join(folder, 'users') })
      expect(
        list.some(({ right }) => right === 'admin'),
        'nobody may administrate',
      )
    }),
  isRefusal: (error) => error instanceof StartError,
}

/** Parses a config file and resolves the resulting options. */
const configFile: FuzzTarget = {
  name: 'atlas-config-file',
  samples: () => {
    const folder = new URL('../../../configs/', import.meta.url)
    return readdirSync(folder).map((name) => readFileSync(new URL(name, folder)))
  },
  words: ['\n', ': ', '  ', '\t', '- ', '&a ', '*a', '<<: *a', '"', '[', '{', '---\n', '\uFEFF', '10_000', 'null', '|'],
  feed: (input) => void resolveAtlasOptions(['--raft-node-id=node1'], {}, parseConfigFile(input, 'f.yaml')),
  isRefusal: (error) => error instanceof UsageError,
}

export const SETTING_TARGETS: readonly FuzzTarget[] = [
  commandLine('atlasd-flags', SERVER, resolveAtlasOptions),
  commandLine('atlasctl-flags', OPERATOR, resolveAtlasctlOptions),
  configFile,
  founding,
  users,
]
