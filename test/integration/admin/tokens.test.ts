import { rmSync, writeFileSync } from 'node:fs'
import { adminHandler } from 'helios-raft/admin'
import { expect, it } from 'vitest'
import { HOW_TO_SAVE, OTHER_ENCODINGS } from '../../support/encodings.js'
import { tempDirectory } from '../../support/temp-directory.js'
import { helios } from '../../unit/cli/helios.js'
import { fileWith, ServedNodes, serve, TOKEN } from './served-nodes.js'

const NEW_TOKEN = 'Zm9vYmFy+/ZmFzdGVyIQ=='

const statusWith = async (endpoint: string, authorization?: string) =>
  (await fetch(`http://${endpoint}/status`, { headers: authorization ? { authorization } : {} })).status

function errorOf(call: () => unknown): string {
  try {
    call()
  } catch (error) {
    expect(error).toMatchObject({ code: 'RAFT_INVALID_OPTION' })
    return (error as Error).message
  }
  return 'accepted'
}

it('adminHandler refuses to start without a usable token, and its error never shows one', async () => {
  const { a } = (await ServedNodes.of('a')).nodes
  const refused: [unknown, string][] = [
    [undefined, 'is needed'],
    ['', 'is empty'],
    [[], 'empty list'],
    [TOKEN.slice(0, 15), 'fewer than 16 characters in line 1'],
    [`# the admin token of orders\n#${TOKEN}`, 'has only comments'],
    [`\n${TOKEN} # since May`, 'a comment after the token in line 2'],
    [[TOKEN, '${HELIOS_ADMIN_TOKEN}'], 'an unfilled placeholder'],
    ['{{ vault_admin_token }}', 'an unfilled placeholder'],
    ['<put your token here>', 'an unfilled placeholder'],
    ['$(openssl rand -hex 32)', 'an unfilled placeholder'],
    [`${TOKEN}ü`, 'not printable ASCII'],
    [Buffer.from(TOKEN, 'utf16le'), 'is not UTF-8 text'],
    [TOKEN.repeat(200), 'over 4096 characters'],
    [{ file: TOKEN }, "can't be read (ENOENT)"],
    [{ file: tempDirectory('admin-') }, 'not a regular file'],
  ]
  for (const [token, problem] of refused) {
    const message = errorOf(() => adminHandler(a!, { token } as never))
    expect(message).toContain(problem)
    expect(message).not.toContain(TOKEN.slice(0, 15))
  }
  expect(errorOf(() => adminHandler(a!, TOKEN as never))).toBe('adminHandler needs { token } as its second argument')
  expect(errorOf(() => adminHandler({} as never, { token: TOKEN }))).toContain('takes a RaftNode')
  expect(errorOf(() => adminHandler(a!, { token: TOKEN.slice(0, 16) }))).toBe('accepted')
})

it('a comment in the token file is refused as a token', { tags: 'slow' }, async () => {
  const { nodes } = await ServedNodes.of('a')
  const comments = ['# Managed by Ansible', `#${NEW_TOKEN}`]
  const endpoint = await serve(
    adminHandler(nodes['a']!, { token: { file: fileWith([...comments, TOKEN].join('\n')) } }),
  )
  for (const token of [...comments, NEW_TOKEN]) expect(await statusWith(endpoint, `Bearer ${token}`)).toBe(401)
})

it('a request with a missing or wrong token gets 401 on every route, changes nothing, and is logged without it', {
  tags: 'slow',
}, async () => {
  const served = await ServedNodes.of('ab')
  const endpoint = served.endpoints['a']!
  for (const header of [undefined, 'Bearer', TOKEN, `Basic ${TOKEN}`, `Bearer ${TOKEN}0`, `Bearer ${TOKEN.slice(1)}`]) {
    expect(await statusWith(endpoint, header), header).toBe(401)
  }
  for (const route of ['members/remove', 'backup', 'nothing', `status?token=${TOKEN}`]) {
    const response = await fetch(`http://${endpoint}/${route}`, { method: 'POST', body: '{"id":"b"}' })
    expect([response.status, response.headers.get('www-authenticate')]).toEqual([401, 'Bearer'])
    expect(await response.text()).not.toContain(TOKEN)
  }
  expect(await statusWith(endpoint, `bearer ${TOKEN}`)).toBe(200)
  expect(served.members).toBe('a:voter b:voter')
  expect(served.warnings).toContainEqual({
    message: 'Admin request refused',
    node: 'a',
    caller: '127.0.0.1',
    reason: 'the token is missing or wrong',
    count: 1,
  })
  expect(JSON.stringify(served.warnings)).not.toContain(TOKEN.slice(1))
})

it('tokens in a file are rotated without a restart, and an emptied or deleted file refuses every token', {
  tags: 'slow',
}, async () => {
  const served = await ServedNodes.of('a')
  const file = fileWith(TOKEN)
  const endpoint = await serve(adminHandler(served.nodes['a']!, { token: { file } }))
  const statuses = () => Promise.all([TOKEN, NEW_TOKEN].map((token) => statusWith(endpoint, `Bearer ${token}`)))
  expect(await statuses()).toEqual([200, 401])
  writeFileSync(file, `${TOKEN}\n${NEW_TOKEN}\n`)
  expect(await statuses()).toEqual([200, 200])
  writeFileSync(file, NEW_TOKEN)
  expect(await statuses()).toEqual([401, 200])

  const run = (tokens: string) => helios('status', '--endpoints', endpoint, '--token-file', fileWith(tokens))
  expect(await run(`${NEW_TOKEN}\n${TOKEN}`)).toMatchObject({ code: 0 })
  expect(await run(TOKEN)).toMatchObject({ code: 1, stdout: expect.stringContaining('the token is missing or wrong') })

  writeFileSync(file, '')
  expect(await statuses()).toEqual([401, 401])
  rmSync(file)
  expect(await statuses()).toEqual([401, 401])
  expect(served.warnings.map(({ reason }) => reason).join()).toMatch(/is empty.*can't be read \(ENOENT\)/)
})

it.each([
  ['without a final newline', TOKEN],
  ['with CRLF and blank lines', `\r\n${TOKEN}\r\n\r\n${NEW_TOKEN}\r\n`],
  ['with bare CRs', `${TOKEN}\r${NEW_TOKEN}\r`],
  ['with spaces around the token', `\t ${TOKEN} \u00a0\n`],
  ['with comments', `# Managed by Ansible\n#${NEW_TOKEN}\n${TOKEN}\n`],
  ['with a byte order mark', `\ufeff${TOKEN}\n`],
])('the handler and the commands read a token file saved %s', async (_, content) => {
  const { nodes, endpoints } = await ServedNodes.of('a')
  const file = fileWith(content)
  expect(await statusWith(await serve(adminHandler(nodes['a']!, { token: { file } })), `Bearer ${TOKEN}`)).toBe(200)
  expect(await helios('status', '--endpoints', endpoints['a']!, '--token-file', file)).toMatchObject({ code: 0 })
})

it.each(OTHER_ENCODINGS)(
  'the handler, at its start and while it runs, and the commands refuse a token file in %s, with how to save it',
  async (_, save) => {
    const served = await ServedNodes.of('a')
    const file = fileWith(TOKEN)
    const start = () => adminHandler(served.nodes['a']!, { token: { file } })
    const endpoint = await serve(start())
    writeFileSync(file, save(TOKEN))
    expect(await statusWith(endpoint, `Bearer ${TOKEN}`)).toBe(401)
    const { code, stderr } = await helios('status', '--endpoints', endpoint, '--token-file', file)
    expect(code).toBe(2)
    for (const message of [errorOf(start), served.warnings.map(({ reason }) => reason).join(), stderr]) {
      expect(message).toContain(`'${file}', is not UTF-8 text`)
      expect(message).toMatch(HOW_TO_SAVE)
    }
  },
)

it('a command that is given the token in place of its file, or in a URL, fails without printing it', async () => {
  const { endpoints } = await ServedNodes.of('a')
  const file = fileWith(TOKEN)
  for (const args of [
    ['--endpoints', endpoints['a']!, '--token-file', TOKEN],
    ['--endpoints', endpoints['a']!, `--token=${TOKEN}`],
    ['--endpoints', `http://admin:${TOKEN}@${endpoints['a']}`, '--token-file', file],
    ['--endpoints', `${endpoints['a']}/?token=${TOKEN}`, '--token-file', file],
  ]) {
    const { code, stdout, stderr } = await helios('status', ...args)
    expect(code).toBe(2)
    expect(stdout + stderr).not.toContain(TOKEN)
  }
})
