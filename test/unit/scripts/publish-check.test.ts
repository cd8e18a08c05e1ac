// Tests the check that prevents publishing the package without a repository URL.
// @module-tag slow
import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { beforeEach, describe, expect, it } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'

const script = fileURLToPath(new URL('../../../scripts/release/publish-check.mjs', import.meta.url))
let tree = ''

beforeEach(() => {
  tree = tempDirectory('publish-test-')
  mkdirSync(join(tree, 'scripts'))
  cpSync(script, join(tree, 'scripts/release/publish-check.mjs'))
})

function check(manifest: object) {
  writeFileSync(join(tree, 'package.json'), JSON.stringify(manifest))
  const { status, stderr } = spawnSync(process.execPath, ['scripts/release/publish-check.mjs'], {
    cwd: tree,
    encoding: 'utf8',
  })
  return { status, stderr }
}

describe('publish-check.mjs', () => {
  it.each([{}, { repository: { url: '' } }, { repository: { url: 'https://example.org/' } }])(
    'the pre-publish check rejects the package.json %j and names repository.url as the field to fill in',
    (manifest) => {
      expect(check(manifest)).toEqual({ status: 1, stderr: expect.stringContaining('package.json: repository.url') })
    },
  )

  it('the pre-publish check accepts a package.json that has a git repository URL', () => {
    expect(check({ repository: { url: 'git+https://example.org/a/b.git' } })).toEqual({ status: 0, stderr: '' })
  })
})
