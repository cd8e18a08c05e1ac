// Variables that were meant to set a password, and those of other products that only look similar.
import { expect, it } from 'vitest'
import { type AtlasOptions, resolveAtlasOptions } from '../../src/config/options.js'

const resolve = (environment: Record<string, string>, ...flags: readonly string[]) =>
  resolveAtlasOptions(flags, environment) as AtlasOptions

// Atlas KV promise: misspelt variable
it.each([
  ['ATLAS_REQUIRE_PASS', 'ATLAS_REQUIREPASS'],
  ['ATLAS_REQUIREPAS', 'ATLAS_REQUIREPASS'],
  ['ATLAS_REQIUREPASS', 'ATLAS_REQUIREPASS'],
  ['ATLAS_REQUIRE_PASSWORD', 'ATLAS_REQUIREPASS'],
  ['atlas_requirepass', 'ATLAS_REQUIREPASS'],
  ['ATLAS_REQUIRE_PASS_FILE', 'ATLAS_REQUIREPASS_FILE'],
  ['ATLAS_REQUIREPASS_PATH', 'ATLAS_REQUIREPASS_FILE'],
  ['ATLAS_USER_FILE', 'ATLAS_USERS_FILE'],
])('a server without a password refuses %s, and suggests %s without showing the value', (name, meant) => {
  expect(() => resolve({ [name]: 'HIDDEN' })).toThrow(new RegExp(`^"${name}" (?!.*HIDDEN).* rename it to ${meant},`))
})

// Atlas KV promise: misspelt variable
it.each(['ATLAS_REQUIREPASS_FILE', 'ATLAS_USERS_FILE'])('a server without a password refuses an empty %s', (name) => {
  for (const flags of [[], ['--protected-mode=false']]) {
    expect(() => resolve({ [name]: ' ' }, ...flags)).toThrow(`${name} is set but empty, so there is no password`)
  }
})

it.each([
  [{ ATLAS_REQUIRE_PASS: 'x', ATLAS_REQUIREPASS_FILE: 'passwords' }, 'did you mean ATLAS_REQUIREPASS?'],
  [{ ATLAS_USERS_FILE: '', ATLAS_REQUIREPASS: 'secret' }, 'ATLAS_USERS_FILE is set but empty'],
  [{ ATLAS_REQUIREPASS_FILE: '', ATLAS_USERS_FILE: 'users' }, 'ATLAS_REQUIREPASS_FILE is set but empty'],
])('a server that has a password only warns about the mistake in %j', (environment, warning) => {
  expect(resolve(environment).warnings).toEqual([expect.stringContaining(warning)])
})

it.each(['PASSWORD', 'USER', 'USERS', 'USERNAME', 'USER_ROLE', 'USER_PROFILE', 'API_KEY', 'REQUIRE_TLS', 'URI'])(
  'ATLAS_%s, which may belong to another product, gets only a warning',
  (name) => {
    expect(resolve({ [`ATLAS_${name}`]: 'x' }).warnings).toEqual([expect.stringContaining('sets nothing')])
  },
)
