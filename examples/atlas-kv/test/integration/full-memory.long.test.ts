// A real server at its memory limit says so wherever an operator looks, without blocking a rolling restart.
import { afterEach, expect, it } from 'vitest'
import { resolveAtlasctlOptions } from '../../src/config/atlasctl-options.js'
import type { OperatorCommand } from '../../src/config/operator-options.js'
import { RespClient } from '../../src/resp/resp-client.js'
import { runOperatorCommand } from '../../src/tools/operator.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { AtlasProcess, cleanUp, freePorts } from './atlas-process.js'

const REFUSED = 'the data has reached the memory limit'

afterEach(cleanUp)

async function startFullServer({ hasHttp }: { readonly hasHttp: boolean }) {
  const [resp = 0, http, raft] = await freePorts(3)
  const server = new AtlasProcess('helios-atlasd.js', [
    `--data-dir=${tempDirectory()}`,
    `--listen=127.0.0.1:${resp}`,
    `--raft-addr=127.0.0.1:${raft}`,
    '--maxmemory=1mb',
    ...(hasHttp ? [`--http=127.0.0.1:${http}`] : []),
  ])
  await server.waitForOutput(/is the LEADER/)
  const client = await RespClient.connect(resp)
  await client.call('SET', 'big', 'x'.repeat(1_100_000))
  await server.waitForOutput(new RegExp(REFUSED))
  await expect.poll(async () => String(await client.call('RAFT', 'NODES'))).toContain(' maxmemory=1048576 ')
  const address = `127.0.0.1:${hasHttp ? http : resp}`
  const atlasctl = (...words: string[]) =>
    runOperatorCommand(resolveAtlasctlOptions([...words, '--addr', address]) as OperatorCommand)
  return { client, address, atlasctl }
}

it('full memory fails doctor, and shows in status, the page and the log, while status and /readyz still succeed', async () => {
  const { client, address, atlasctl } = await startFullServer({ hasHttp: true })
  expect(await atlasctl('doctor')).toEqual({ text: expect.stringContaining(REFUSED), isHealthy: false })
  expect(await atlasctl('status')).toEqual({ text: expect.stringContaining(REFUSED), isHealthy: true })
  const { text } = await atlasctl('status', '-o', 'json')
  expect(JSON.parse(text)).toMatchObject({ healthy: true, problems: [], writeRefusals: ['memory'] })
  expect((await fetch(`http://${address}/readyz`)).status).toBe(200)
  const page = await (await fetch(`http://${address}/`, { headers: { Accept: 'text/html' } })).text()
  expect(page).toContain(REFUSED)
  expect(page).not.toContain('is healthy')
  await client.call('DEL', 'big')
  for (const command of ['doctor', 'status']) expect((await atlasctl(command)).text).not.toContain(REFUSED)
  client.close()
})

it('atlasctl status reports the full memory of a server without HTTP', async () => {
  const { client, atlasctl } = await startFullServer({ hasHttp: false })
  expect(await atlasctl('status')).toEqual({ text: expect.stringContaining(REFUSED), isHealthy: true })
  client.close()
})
