import { describe, expect, it } from 'vitest'
import { voteArgumentsOf } from '../../../../src/cli/try-out/vote-arguments.js'

const of = (line: string) => voteArgumentsOf(line.split(' '))

describe('the command line of helios-raft vote', () => {
  it('helios-raft vote converts its flags into openCluster options', () => {
    expect(of('--join a:1 --join=b:1 --directory data --secret-file s')).toEqual({
      options: { id: 'vote', join: ['a:1', 'b:1'], directory: 'data', secret: { file: 's' } },
    })
    const tls = { key: { file: 'k' }, cert: { file: 'c' }, ca: { file: 'ca' } }
    const initialMember = '--members a=a:1,v=v:1 --id v --directory d --listen v:2 --zone z --alive-ms 2000 --insecure'
    const place = { id: 'v', members: { a: 'a:1', v: 'v:1' }, listen: 'v:2', zone: 'z' }
    expect(of(`${initialMember} --tls-key k --tls-cert c --tls-ca ca`)).toEqual({
      options: { ...place, directory: 'd', aliveMs: 2000, insecure: true, tls },
    })
  })

  it.each([
    ['--directory d', 'give --join'],
    ['--join a:1', 'give --directory'],
    ['--join a:1 --directory', '--directory'],
    ['--join a:1 --directory d --port 1', "'--port'"],
    ['--join a:1 --directory d app.mjs', "'app.mjs'"],
    ['--join a:1 --directory d --tls-key k', 'give all of --tls-key, --tls-cert and --tls-ca'],
    ['--join a:1 --directory d --alive-ms 10s', 'a number of milliseconds'],
    ['--members a:1,b:1 --directory d', 'name each once'],
    ['--members a=a:1,a=b:1 --directory d', 'name each once'],
  ])('helios-raft vote rejects %s and explains the problem', (line, problem) => {
    expect(of(line)).toEqual({ problem: expect.stringContaining(problem) })
  })

  it.each(['--help', '-h'])('helios-raft vote shows help for %s', (line) => {
    expect(of(line)).toEqual({ help: true })
  })
})
