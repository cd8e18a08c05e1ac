// Checks the section of seeded-bugs.md on the state that a restart or an installed snapshot must restore.
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { bugNames } from '../../../../src/testing/bugs/index.js'
import { RESTART_BUGS } from '../../../../src/testing/bugs/restarts.js'

const page = readFileSync(new URL('../../../../docs/internals/seeded-bugs.md', import.meta.url), 'utf8')
const [, section = ''] = /^## What a restart or a snapshot must bring back\n([^]*?)^## /m.exec(page) ?? []
const named = [...section.matchAll(/`([a-z-]+)`/g)].map(([, name]) => name)

describe('state restored by a restart or a snapshot', () => {
  it('the section of seeded-bugs.md on restored state names only bugs that exist', () => {
    expect(named.filter((name) => !bugNames().includes(name ?? ''))).toEqual([])
  })

  it('the section of seeded-bugs.md on restored state names every bug in RESTART_BUGS', () => {
    expect(Object.keys(RESTART_BUGS).filter((name) => !named.includes(name))).toEqual([])
  })
})
