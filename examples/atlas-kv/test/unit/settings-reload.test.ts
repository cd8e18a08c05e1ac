// Reloading on SIGHUP: live settings are applied, those that need a restart are reported, and the server never exits.
import { describe, expect, it } from 'vitest'
import { parseConfigFile } from '../../src/config/config-file.js'
import { type AtlasOptions, resolveAtlasOptions } from '../../src/config/options.js'
import { textLogger } from '../../src/log/text-logger.js'
import { SettingsReload } from '../../src/server/settings-reload.js'

function optionsOf(content: string): AtlasOptions {
  return resolveAtlasOptions([], {}, parseConfigFile(Buffer.from(content), 'f.yaml')) as AtlasOptions
}

function reloader(first: string) {
  const lines: string[] = []
  const applied: AtlasOptions[] = []
  let content = first
  const reload = new SettingsReload({
    options: optionsOf(first),
    load: async () => optionsOf(content),
    apply: (options) => {
      if (options.electionTimeoutMs === 7_000) throw new Error('not that one')
      applied.push(options)
    },
    logger: textLogger({ write: (line) => lines.push(line.replace(/^.*?\[/, '[').trimEnd()) }),
  })
  const run = async (next: string): Promise<readonly string[]> => {
    content = next
    await reload.run()
    return lines.splice(0)
  }
  return { run, applied }
}

describe('SettingsReload', () => {
  it('a config reload applies the settings that can change at runtime, and warns every time about those that need a restart', async () => {
    const { run, applied } = reloader('atlas: {data_dir: a, log_level: info}')
    const next = 'atlas: {data_dir: b, log_level: debug, raft: {election_timeout: 2s}}'
    const stays =
      '[WARN] raft: atlas.data_dir (f.yaml:1:19) has changed, but needs a restart of this server: keeping the old value setting=data-dir'
    expect(await run(next)).toEqual([
      stays,
      '[INFO] raft: New value setting=election-timeout value=2s',
      '[INFO] raft: New value setting=log-level value=debug',
      '[INFO] raft: Settings reloaded changed=2',
    ])
    expect(applied.at(-1)).toMatchObject({ logLevel: 'debug', electionTimeoutMs: 2_000 })
    expect(await run(next)).toEqual([stays, '[INFO] raft: Settings reloaded changed=0'])
    expect(await run('atlas: {data_dir: a, log_level: debug}')).toEqual([
      '[INFO] raft: New value setting=election-timeout value=default',
      '[INFO] raft: Settings reloaded changed=1',
    ])
  })

  it('a reload with invalid settings changes nothing and logs each problem', async () => {
    const { run, applied } = reloader('atlas: {data_dir: a}')
    expect(await run('atlas: {listen: 1, http: 2}')).toEqual([
      expect.stringMatching(/^\[ERROR\] raft: Keeping the previous settings: atlas\.listen \(f\.yaml:1:17\) is "1"/),
      expect.stringMatching(/^\[ERROR\] raft: Keeping the previous settings: atlas\.http \(f\.yaml:1:26\) is "2"/),
    ])
    expect(await run('')).toEqual([expect.stringContaining('f.yaml is empty')])
    expect(await run('raft: {election_timeout: 7s}')).toEqual([expect.stringContaining('not that one')])
    expect(applied).toEqual([])
    expect(await run('raft: {election_timeout: 8s}')).toContain(
      '[INFO] raft: New value setting=election-timeout value=8s',
    )
  })

  it('a config reload reports that the password setting changed, without logging the old or new password', async () => {
    const { run } = reloader('security: {requirepass: geheim}')
    const lines = await run('security: {requirepass: anders}')
    expect(lines[0]).toMatch(/security\.requirepass \(f\.yaml:1:25\) has changed, but needs a restart/)
    expect(lines.join()).not.toMatch(/geheim|anders/)
  })
})
