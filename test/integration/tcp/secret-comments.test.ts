// A comment in a secret is a key: the warning about it, and the steps that remove it.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { TcpTransport, type TcpTransportOptions } from 'helios-raft/tcp'
import { expect, it, onTestFinished, vi } from 'vitest'
import { tempDirectory } from '../../support/temp-directory.js'
import { makeAuthority, tlsFor } from './certificates.js'
import { ClusterUnderWrites, type Id, IDS } from './cluster.js'
import { Member } from './support.js'

const COMMENT = '# Generated file, do not edit'
const SECRET = 'correct horse battery staple'
const STEPS = /every node.*add one common secret.*move it to the top, delete the comment/

function fileWith(content: string): { file: string } {
  const file = join(tempDirectory(), 'keys')
  writeFileSync(file, content)
  return { file }
}

async function listen(options: Partial<TcpTransportOptions>): Promise<void> {
  const transport = new TcpTransport({ listen: '127.0.0.1:0', ...options })
  onTestFinished(() => transport.stop())
  await transport.listen()
}

it.each([
  ['a byte order mark and CRLF', `\uFEFF${COMMENT}\r\n${SECRET}\r\n`],
  ['indentation', `  ${SECRET}\n\t${COMMENT}`],
])('a comment in a secret file with %s gets a process warning that names the file, but no line', async (_, content) => {
  const emitWarning = vi.spyOn(process, 'emitWarning').mockImplementation(() => {})
  onTestFinished(() => emitWarning.mockRestore())
  const secret = fileWith(content)
  await listen({ secret })
  expect(emitWarning.mock.calls).toEqual([[expect.stringMatching(STEPS), 'HeliosRaftWarning']])
  expect(emitWarning.mock.calls[0]![0]).toContain(secret.file)
  expect(emitWarning.mock.calls[0]![0]).not.toMatch(/Generated|horse/)
})

it('a secret that is an unfilled placeholder gets a warning', async () => {
  const onWarning = vi.fn()
  await listen({ secret: '${RAFT_CLUSTER_SECRET}', onWarning })
  expect(onWarning.mock.calls).toEqual([[expect.stringContaining('delete the placeholder')]])
})

it('a comment that is added to the secret file of a running node gets a warning', { tags: 'slow' }, async () => {
  const onWarning = vi.fn()
  const secret = fileWith(`${SECRET} # part of it`)
  await listen({ secret, onWarning })
  expect(onWarning).not.toHaveBeenCalled()
  writeFileSync(secret.file, `${COMMENT}\n${SECRET}`)
  await expect.poll(() => onWarning.mock.calls.join(), { timeout: 20_000 }).toMatch(STEPS)
})

it.each(['', `# short\n${SECRET}`])('the error for the secret file %j names the file', async (content) => {
  const secret = fileWith(content)
  await expect(listen({ secret })).rejects.toThrow(secret.file)
})

it("the error for another node's certificate names the file", async () => {
  const tls = await tlsFor('b', await makeAuthority())
  const cert = fileWith(tls.cert)
  const member = new Member('a', { tls: { ...tls, cert } })
  onTestFinished(() => member.transport.stop())
  await expect(member.transport.start(member)).rejects.toThrow(cert.file)
})

it("nodes that share only a comment follow the warning's steps without a failed write", {
  tags: 'slow',
  timeout: 90_000,
}, async () => {
  const own = (id: Id): string => `a secret that only ${id} has`
  const steps = [
    (id: Id) => [COMMENT, own(id), SECRET],
    (id: Id) => [SECRET, COMMENT, own(id)],
    (id: Id) => [SECRET, own(id)],
  ]
  const cluster = await ClusterUnderWrites.start((id) => ({ secret: fileWith(`${COMMENT}\n${own(id)}`) }))
  onTestFinished(() => cluster.stop())
  for (const linesOf of steps) {
    for (const { id, transport } of cluster.members) {
      await transport.updateCredentials({ secret: fileWith(linesOf(id).join('\n')) })
      await cluster.writes(5)
    }
  }
  const { acknowledged, failed, held } = await cluster.end()
  expect(failed).toEqual([])
  expect(held).toEqual(IDS.map(() => acknowledged))
  // One at the start, and one for each step but the last.
  for (const { warnings } of cluster.members) expect(warnings.filter((text) => STEPS.test(text))).toHaveLength(3)
})
