// The demonstration programs: the demo, and raft-example in three terminals.
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { AtlasProcess, cleanUp, freePorts } from './atlas-process.js'

afterEach(cleanUp)

describe('the demo', () => {
  it.each([
    ['without protection', []],
    ['with TLS on every port and a password', ['--secure']],
  ])(
    "the demo program's cluster survives losing its leader, and all nodes end with the same commit index (%s)",
    async (_how, flags) => {
      const demo = new AtlasProcess('demo.js', flags)
      expect(await demo.exited, `${demo.stdout}${demo.stderr}`).toEqual({ code: 0, signal: null })
      const lines = demo.stdout.trimEnd().split('\n')
      expect(demo.stdout).toMatch(/^Failover: writes were away for \d+ ms$/m)
      expect(lines.filter((line) => line.startsWith('GET greeting on node-'))).toHaveLength(3)
      expect(lines.filter((line) => /^node-\d +(Leader|Follower) /.test(line))).toHaveLength(3)
      expect(lines.at(-1)).toBe('All commit indices match - cluster is consistent!')
      if (flags.length > 0) return expect(demo.stdout).not.toContain('mail')
      const takeover = /^(app-\d) killed with SIGKILL\n(app-\d) \| sends mail (\d+)\nTakeover: the job moved to \2 /m
      const [, killed, next, mail] = takeover.exec(demo.stdout) ?? []
      expect(next).not.toBe(killed)
      expect(Number(mail), 'the counter survives').toBeGreaterThan(2)
      expect(shapeOf(linesOfPicture()), 'npm run demo:picture').toEqual(shapeOf(lines))
    },
    180_000,
  )

  it('the demo program rejects an unknown flag and suggests the closest valid flag', async () => {
    const demo = new AtlasProcess('demo.js', ['--kep'])
    expect(await demo.exited).toEqual({ code: 2, signal: null })
    expect(demo.stderr).toBe('demo: unknown flag --kep: did you mean --keep?\n')
  })
})

describe('raft-example', () => {
  it('the three documented raft-example commands elect a leader, which writes the sample keys once, also across a restart', async () => {
    const readme = readFileSync(new URL('../../../README.md', import.meta.url), 'utf8')
    const commands = [...readme.matchAll(/^npx --no -- raft-example (.+)$/gm)].map(([, args = '']) => args.split(' '))
    expect(commands).toHaveLength(3)
    const cwd = tempDirectory()
    const start = (): AtlasProcess[] => commands.map((args) => new AtlasProcess('raft-example.js', args, { cwd }))
    const first = start()
    await Promise.race(first.map((node) => node.waitForOutput('✓ Set counter = 1')))
    await Promise.all(first.map((node) => node.waitForOutput(/Leader is node-|is the LEADER/)))
    for (const node of first) {
      expect(await node.kill('SIGINT')).toEqual({ code: 0, signal: null })
      expect(node.stdout).toMatch(/^\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d \[INFO\] raft: Starting Raft node/m)
    }
    const second = start()
    await Promise.race(second.map((node) => node.waitForOutput('Sample keys already exist')))
    for (const node of second) await node.kill()
    expect(second.map((node) => node.stdout).join('')).not.toContain('Writing test data...')
  }, 180_000)

  it('raft-example logs "Leader is" only on followers, and "Shutdown complete" once', async () => {
    const cwd = tempDirectory()
    const members = (await freePorts(3)).map((port, at) => ({ id: `node-${at + 1}`, address: `127.0.0.1:${port}` }))
    const lines = members.map(({ id, address }) => `    - id: "${id}"\n      address: "${address}"\n`)
    writeFileSync(join(cwd, 'raft.yaml'), `cluster:\n  nodes:\n${lines.join('')}`)
    const nodes = members.map(({ id }) => new AtlasProcess('raft-example.js', [id, '--config', 'raft.yaml'], { cwd }))
    await Promise.all(nodes.map((node) => node.waitForOutput(/Leader is node-|is the LEADER/)))
    for (const [at, node] of nodes.entries()) {
      expect(await node.kill('SIGINT')).toEqual({ code: 0, signal: null })
      expect(node.stdout).not.toContain(`Leader is node-${at + 1}`)
      expect(node.stdout.match(/Shutdown complete/g)).toHaveLength(1)
    }
    const output = nodes.map((node) => node.stdout).join('')
    for (const text of ['Won election', 'Entering leader state', 'Became leader', 'is the LEADER', 'Leader is node-']) {
      expect(output).toContain(text)
    }
  }, 180_000)
})

/** Returns the text lines of the demo image in Atlas KV's README. */
function linesOfPicture(): readonly string[] {
  const picture = readFileSync(new URL('../../../../docs/images/demo.svg', import.meta.url), 'utf8')
  return [...picture.matchAll(/>([^<]+)<\/text><\/g>/g)].map(([, line]) => line ?? '')
}

/** Masks what differs between runs: numbers, roles and the directory. */
function shapeOf(lines: readonly string[]): readonly string[] {
  const words = (line: string) => line.split(/\s+/).filter((word) => !/^(-+|Leader|Follower)$/.test(word))
  return lines.map((line) => words(line.replace(/\/\S+/, 'PLACE').replaceAll(/\d+/g, 'N')).join(' '))
}
