import { describe, expect, it } from 'vitest'
import { argumentsOf } from '../../../../src/cli/try-out/arguments.js'

describe('the command line of helios-raft', () => {
  it("helios-raft try parses --ids, the program and the program's arguments", () => {
    const standard = { ids: ['a', 'b', 'c'], program: 'app.mjs', rest: ['--ids', 'x'] }
    expect(argumentsOf(['try', 'app.mjs', '--ids', 'x'])).toEqual(standard)
    expect(argumentsOf(['try', '--ids', 'web-0,web-1', 'app.mjs'])).toMatchObject({ ids: ['web-0', 'web-1'] })
    expect(argumentsOf(['try', '--ids=one', 'app.mjs'])).toMatchObject({ ids: ['one'] })
  })

  it.each([[['--help']], [['-abc', '--ids=x']], [['--', '-1', '']]])(
    'helios-raft try passes %j to the program unchanged',
    (rest) => {
      expect(argumentsOf(['try', 'app.mjs', ...rest])).toEqual({ ids: ['a', 'b', 'c'], program: 'app.mjs', rest })
    },
  )

  it.each([
    [['run'], "no command 'run'"],
    [['try'], 'needs a program'],
    [['try', '--port', '1', 'app.mjs'], "no option '--port'"],
    [['try', '--ids', 'a,a', 'app.mjs'], 'different ids'],
    [['try', '--ids', '../x', 'app.mjs'], 'different ids'],
    [['try', '--ids=a=b', 'app.mjs'], "--ids is 'a=b'"],
    [['try', '--ids'], 'needs a program'],
  ])('helios-raft rejects %j and explains the problem', (given, problem) => {
    expect(argumentsOf(given)).toEqual({ problem: expect.stringContaining(problem) })
  })

  it.each([[[]], [['--help']], [['try', '-h']]])('helios-raft shows help for %j', (given) => {
    expect(argumentsOf(given)).toEqual({ help: true })
  })
})
