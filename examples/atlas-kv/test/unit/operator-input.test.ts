// Settings and command lines as operators write them: unfilled, naming unusable files, in another order or spelling.
import { spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { atlasctlWarnings, resolveAtlasctlOptions } from '../../src/config/atlasctl-options.js'
import { parseConfigFile } from '../../src/config/config-file.js'
import { type AtlasOptions, resolveAtlasOptions } from '../../src/config/options.js'
import { embeddedOptions } from '../../src/server/embedded-options.js'
import { loadAtlasOptions } from '../../src/server/load-options.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'

const atlasctl = (line: string) => resolveAtlasctlOptions(line.split(' '))
const optionsIn = (yaml: string) =>
  resolveAtlasOptions([], {}, parseConfigFile(Buffer.from(yaml), 'f.yaml')) as AtlasOptions

async function check(flags: readonly string[], environment: Record<string, string> = {}): Promise<string> {
  return ((await loadAtlasOptions(['--check-config', ...flags], environment)) as { text: string }).text
}

function fileWith(content: string): string {
  const file = join(tempDirectory(), 'the-file')
  writeFileSync(file, content, { mode: 0o600 })
  return file
}

describe('unfilled settings', () => {
  it.each(['RAFT_SECRET_FILE', 'TLS_CERT', 'TLS_KEY', 'TLS_CA'])('an empty ATLAS_%s gets a warning', async (name) => {
    expect(await check([], { [`ATLAS_${name}`]: ' ' })).toContain(`warning: ATLAS_${name} is set but empty`)
  })

  it.each(['ATLAS_REQUIREPASS', 'ATLAS_RAFT_SECRET'])(
    'of %s and its _FILE, one may be empty without a warning if the other has a value',
    { tags: 'slow' },
    async (name) => {
      const secret = '0123456789abcdef'.repeat(4)
      expect(await check([], { [name]: '', [`${name}_FILE`]: fileWith(secret) })).not.toContain('empty')
      expect(await check([], { [name]: secret, [`${name}_FILE`]: '' })).not.toContain('empty')
    },
  )

  it('an empty secretFile of embedded Atlas gets a warning', () => {
    expect(embeddedOptions({ dataDir: 'd' }, { secretFile: '' }).warnings.join()).toContain(
      'raft.secretFile is set but empty',
    )
  })

  it.each(['data_dir: ~/HIDDEN', 'data_dir: data/$(HIDDEN)'])(
    'the setting "%s" gets a warning without its value',
    (line) => {
      const { warnings } = optionsIn(`atlas:\n  ${line}`)
      expect(warnings).toEqual([expect.stringMatching(/f.yaml:2:.* unexpanded/)])
      expect(warnings.join()).not.toContain('HIDDEN')
    },
  )

  it.each(['${HIDDEN}', '{{ HIDDEN }}', '# HIDDEN'])('the password "%s" is refused without its value', (text) => {
    expect(() => optionsIn(`atlas:\n  requirepass: "${text}"`)).toThrow(
      /^(?!.*HIDDEN).*f.yaml:2.* is (an unfilled placeholder|a comment)/,
    )
  })

  it('an ordinary $ or ~, and an empty setting that is not about security, get no warning', async () => {
    expect(await check(['--data-dir=a~/b'], { ATLAS_REQUIREPASS: '#~pa$$${x}', ATLAS_HTTP: '' })).toBe(
      'The settings are valid.\n',
    )
  })

  it('atlasctl warns about an unexpanded flag, but not about a value to store', () => {
    expect(atlasctlWarnings(['restore', 'f', '--data-dir=~/d']).join()).toContain('--data-dir has an unexpanded')
    expect(atlasctlWarnings(['put', 'k', '${v}'])).toEqual([])
  })

  it.each(['\u201cHIDDEN\u201d', '"HIDDEN\\t"', 'HIDDEN\uFFFD'])(
    'the error for the mangled password %s omits it',
    (text) => {
      expect(() => optionsIn(`atlas:\n  requirepass: ${text}`)).toThrow(/^atlas.requirepass(?!.*HIDDEN)/)
    },
  )
})

describe('files that settings name', () => {
  it('--check-config names every missing file', async () => {
    const names = ['requirepass-file', 'users-file', 'raft-secret-file', 'tls-cert', 'tls-key', 'tls-ca']
    const directory = tempDirectory()
    const text = await check(names.map((name) => `--${name}=${join(directory, `no-${name}`)}`))
    for (const name of names) expect(text).toMatch(new RegExp(`--${name} ".*no-${name}": there is no such file`))
    expect(text).toContain('would not start')
  })

  it.each([
    ['requirepass-file', '#HIDDEN', 'has only comments'],
    ['users-file', 'ann read HIDDEN', 'no user with the admin right'],
    ['raft-secret-file', '# HIDDEN and long enough', 'has only comments'],
    ['raft-secret-file', 'HIDDEN', 'fewer than 16'],
    ['tls-cert tls-key tls-ca', 'HIDDEN', 'holds no certificate'],
  ])('--check-config reads %s, and reports %j with the path only', async (names, content, problem) => {
    const text = await check(names.split(' ').map((name) => `--${name}=${fileWith(content)}`))
    expect(text).toContain(problem)
    expect(text).toContain('the-file')
    expect(text).not.toContain('HIDDEN')
  })

  it.each(['raft-secret-file', 'requirepass-file'])(
    'a server that cannot read --%s names the error and the unexpanded ~/, not the port',
    { tags: 'slow' },
    (name) => {
      const program = fileURLToPath(new URL('../../bin/helios-atlasd.js', import.meta.url))
      const args = [program, '--listen=127.0.0.1:0', '--raft-listen=127.0.0.1:0', `--${name}=~/missing`]
      const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: tempDirectory(), encoding: 'utf8' })
      expect(status).toBe(1)
      expect(stderr).toContain('ENOENT')
      expect(stderr).not.toContain('cannot listen')
      expect(stdout).toContain(`--${name} has an unexpanded`)
    },
  )
})

describe('command lines', () => {
  it.each([
    ['--addr h:1 status', 'status --addr h:1'],
    ['-o json --watch status', 'status -o json --watch'],
    ['--requirepass-file backup members list', 'members list --requirepass-file backup'],
    ['--addr h:1 -- put k -1', 'put --addr h:1 -- k -1'],
    ['members add n4=h:2', 'members add n4 h:2'],
    ['members update n4:[::1]:2', 'members update n4 [::1]:2'],
    ['recover --data-dir d --members n1:h:1', 'recover --data-dir d --members n1=h:1'],
  ])('atlasctl reads "%s" as "%s"', (typed, meant) => {
    expect(atlasctl(typed)).toEqual(atlasctl(meant))
  })

  it.each([
    ['member list --addr h:1', 'unknown command "member": did you mean members?'],
    ['--adr h:1 status', 'unknown flag --adr: did you mean --addr?'],
    ['--addr h:1', 'a command is needed'],
  ])('atlasctl names the real mistake in "%s"', (line, message) => {
    expect(() => atlasctl(line)).toThrow(message)
  })

  it.each(['"b=h:1,c:[::1]:2"', '["b:h:1", "c=[::1]:2"]'])('the peers %s may mix both spellings', (peers) => {
    expect(optionsIn(`raft: { node_id: a, peers: ${peers} }`).peers).toEqual([
      { id: 'b', address: 'h:1' },
      { id: 'c', address: '[::1]:2' },
    ])
  })
})
