// No error shows a credential that was given in place of its file's path.
import { join } from 'node:path'
import { type TcpCredentials, TcpTransport } from 'helios-raft/tcp'
import { expect, it, onTestFinished } from 'vitest'
import { everythingIn, MISPLACED_CREDENTIALS } from '../../support/misplaced-credentials.js'
import { tempDirectory } from '../../support/temp-directory.js'

const TLS = { key: 'unused', cert: 'unused', ca: 'unused' }

async function refusalOf(credentials: TcpCredentials): Promise<unknown> {
  try {
    const transport = new TcpTransport({ listen: '127.0.0.1:0', ...credentials })
    onTestFinished(() => transport.stop())
    return await transport.listen()
  } catch (error) {
    return error
  }
}

it.each(MISPLACED_CREDENTIALS)('the error for %s in place of a path names only the option', async (_, file) => {
  const mistakes: [string, TcpCredentials][] = [
    ['secret', { secret: { file } }],
    ['secret', { secret: ['a secret of more than sixteen characters', { file }] }],
    ['tls.key', { tls: { ...TLS, key: { file } } }],
    ['tls.cert', { tls: { ...TLS, cert: { file } } }],
    ['tls.ca', { tls: { ...TLS, ca: { file } } }],
    ['tls', { tls: file as never }],
  ]
  for (const [option, credentials] of mistakes) {
    const error = await refusalOf(credentials)
    expect(error).toMatchObject({ code: 'RAFT_INVALID_OPTION', message: expect.stringContaining(`option ${option} `) })
    expect(everythingIn(error)).not.toContain('HIDDEN')
  }
})

it('the error for a missing file in an existing folder names the path and the error code', async () => {
  const file = join(tempDirectory(), 'missing')
  expect(await refusalOf({ secret: { file } })).toMatchObject({
    message: expect.stringContaining(`'${file}', which can't be read: no such file or directory (ENOENT)`),
    cause: { code: 'ENOENT' },
  })
})
