// Which lines are secrets, comments and placeholders.
import { createHash } from 'node:crypto'
import { expect, it } from 'vitest'
import { linesIn, mistakeIn } from '../../../src/transports/tcp/security/credential-text.js'

const LETTERS_AND_DIGITS = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789'

it.each([
  '${RAFT_CLUSTER_SECRET}',
  '${X}',
  '${SECRET:?set it first}',
  '${var.raftSecret}',
  '${K8S_RAFT_SECRET}',
  '${clusterSecretID}',
  '$(/usr/bin/raft-secret)',
  '{{raft_secret|quote}}',
  '%E2E_RAFT_SECRET%',
  '<your-base64url-secret>',
  '${{ secrets.RAFT }}',
  '$RAFT_CLUSTER_SECRET',
  '$K8S_RAFT_SECRET',
  '$PASSWORD',
  '$env:RAFT_SECRET',
  '$raft_cluster_secret',
  '$(RAFT_SECRET)',
  '$(openssl rand -hex 32)',
  '`openssl rand -hex 32`',
  '{{ .Values.raftSecret | quote }}',
  '{{.Values.raftSecret}}',
  '<%= @raft_secret %>',
  '<put your secret here>',
  '<32 random bytes>',
  '<base64-secret>',
  '%RAFT_SECRET%',
  '__RAFT_SECRET__',
  '"$RAFT_CLUSTER_SECRET"',
  "export RAFT_SECRET='<your-secret>'",
  '$RAFT_SECRET # from the vault',
  'production-${RAFT_SECRET}',
  'production-${K8S_SECRET}',
  'production-{{ raft_secret }}',
])('the value %s is an unfilled placeholder', (value) => {
  expect(mistakeIn(value)).toBe('an unfilled placeholder')
})

it.each([';Managed by Ansible', '//Managed by Ansible', '/* Managed by Ansible */', '-- Managed by Ansible'])(
  'the value %s is refused as a comment',
  (value) => {
    expect(mistakeIn(value)).toBe('a comment')
  },
)

it.each([
  'correct horse battery staple',
  '//8Zm9vYmFy+/ZmFzdGVyIQ==',
  '//8Zm9vYmFy+/ZmFzdGVyIQ== # production',
  ';k9$Tq{2}x<Lp>7#vB',
  '#k9Tq2xLp7vBw4Zr',
  '$k9Tq2xLp7vBw4Zr',
  '<k9Tq2xLp7vBw4Zr>',
  '%k9Tq2xLp7vBw4Zr%',
  'k9${Tq}2x$(Lp)7v{{B}}w4',
  '{3F2504E0-4F89-41D3-9A0C-0305E82C3301}',
  '$2b$12$R9h/cIPz0gi.URNNX3kh2O',
])('the value %s can be a secret', (value) => {
  expect(mistakeIn(value)).toBeNull()
})

it.each([
  ['base64', `${LETTERS_AND_DIGITS}+/`],
  ['base64url', `${LETTERS_AND_DIGITS}-_`],
  ['a few symbols', `${LETTERS_AND_DIGITS}!@#$%^&*`],
  ['all symbols', `${LETTERS_AND_DIGITS}!"#$%&'()*+,-./:;<=>?@[\\]^_\`{|}~`],
])('none of 20,000 random secrets with %s is taken for a mistake', { tags: 'slow' }, (_, alphabet) => {
  const secrets = Array.from({ length: 20_000 }, (_, seed) => {
    const bytes = createHash('sha256').update(String(seed)).digest()
    return Array.from(bytes.subarray(seed % 17), (byte) => alphabet[byte % alphabet.length]).join('')
  })
  expect(secrets.filter((secret) => mistakeIn(secret) !== null)).toEqual([])
})

it.each(['\u001b[32m# in colour\u001b[0m', '\u200b# from a web page'])('the line %j is a comment', (line) => {
  expect(linesIn(line)).toEqual([])
})

it.each(['\n', '\r\n', '\r'])('lines that end in %j keep their numbers when comments are skipped', (end) => {
  const lines = ['\uFEFF# header', '#', '', '\t#disabled', '; ini', '// c', 'first # part of it', '//second']
  expect(linesIn(lines.join(end))).toEqual([
    { number: 7, text: 'first # part of it' },
    { number: 8, text: '//second' },
  ])
})
