// Protected mode, as redis-cli, curl, atlasctl and other nodes meet it from another network namespace.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterEach, describe, expect, it } from 'vitest'
import { openApi } from '../../src/http/openapi.js'
import { has } from '../../../../test/support/facilities.js'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { AtlasProcess, cleanUp, createSecuritySettings, poll } from './atlas-process.js'
import { type Host, linkedHosts } from './linked-hosts.js'

const ATLASCTL = fileURLToPath(new URL('../../bin/atlasctl.js', import.meta.url))
const DENIED = /^DENIED Atlas KV is in protected mode: .*--requirepass-file FILE.*--protected-mode=false/
const REFUSED = /"code":"PROTECTED_MODE".*--requirepass-file FILE.*"leader":null.* 403$/
const OPEN_PATHS = ['/healthz', '/readyz', '/version', '/metrics']
const PASSWORD = 'a password for tests'

afterEach(cleanUp)

async function start({ runner }: Host, flags: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<AtlasProcess> {
  const common = [`--data-dir=${tempDirectory()}`, '--listen=:6379', '--http=:8080']
  const server = new AtlasProcess('helios-atlasd.js', [...common, ...flags], { runner, env })
  await server.waitForOutput('Serving clients')
  return server
}

function redis(from: Host, address: string, ...command: readonly string[]): Promise<string> {
  return from.run('redis-cli', '-h', address, ...command)
}

/** Resolves with the body, a space and the status. */
function curl(from: Host, url: string, ...flags: readonly string[]): Promise<string> {
  return from.run('curl', '--silent', '--noproxy', '*', '--write-out', ' %{http_code}', ...flags, url)
}

function fileWith(text: string): string {
  const file = join(tempDirectory(), 'file')
  writeFileSync(file, text, { mode: 0o600 })
  return file
}

/** Returns the flags of a node whose Raft port the other host can reach. */
function nodeFlags(id: string, { ipv4 }: Host): readonly string[] {
  return [`--raft-node-id=${id}`, `--raft-addr=${ipv4}:7000`, '--insecure']
}

describe.runIf(has('networkNamespace') && has('redisTools') && has('curl'))('protected mode', () => {
  // Atlas KV promise: protected mode
  it('a server without a password serves loopback clients, and refuses, counts and logs the others, even with --insecure', async () => {
    const { near, far } = await linkedHosts()
    const server = await start(near, ['--raft=false', '--insecure'])
    await server.waitForOutput('[WARN] atlas: --listen :6379 is in protected mode')
    for (const address of ['127.0.0.1', '127.8.9.10', '::1']) {
      expect(await redis(near, address, 'SET', 'k', 'local')).toBe('OK')
    }
    for (const address of [near.ipv4, near.ipv6]) {
      expect(await redis(far, address, 'SET', 'k', 'remote')).toMatch(DENIED)
      expect(await redis(far, address, 'AUTH', 'default', 'anything')).toMatch(DENIED)
    }
    for (const host of [near.ipv4, `[${near.ipv6}]`]) {
      expect(await curl(far, `http://${host}:8080/kv/k`, '-X', 'PUT', '-d', '{"value":"remote"}')).toMatch(REFUSED)
    }
    for (const host of ['127.0.0.1', '[::1]']) {
      expect(await curl(near, `http://${host}:8080/kv/k`)).toMatch(/"value":"local".* 200$/)
    }
    expect(await curl(far, `http://${near.ipv4}:8080/metrics`)).toMatch(/^atlas_protected_mode_refusals_total\S* 6$/m)
    await server.kill('SIGTERM')
    const logged = server.stdout.split('\n').filter((line) => line.includes('Protected mode refused'))
    expect(logged).toEqual([expect.stringContaining(far.ipv4), expect.stringContaining(far.ipv6)])
  })

  // Atlas KV promise: protected mode
  it('a remote HTTP client gets only the probes and the metrics, whatever its headers say', async () => {
    const { near, far } = await linkedHosts()
    await start(near, ['--raft=false', '--metrics=0.0.0.0:9090'])
    const base = `http://${near.ipv4}:8080`
    expect(await redis(near, '127.0.0.1', 'SET', 'k', 'local')).toBe('OK')
    const { paths } = openApi('') as { paths: Record<string, object> }
    expect(Object.keys(paths)).toEqual(expect.arrayContaining([...OPEN_PATHS, '/admin/backup', '/watch']))
    for (const [path, operations] of Object.entries({ ...paths, '/': { get: {} }, '/healthz/more': { get: {} } })) {
      for (const method of Object.keys(operations).filter((name) => name !== 'parameters' && name !== 'head')) {
        const flags = ['-X', method.toUpperCase(), '-H', 'Accept: text/html']
        const answer = await curl(far, `${base}${path.replace(/\{\w+\}/, 'k')}`, ...flags)
        expect(answer, `${method} ${path}`).toMatch(OPEN_PATHS.includes(path) ? / 200$/ : REFUSED)
      }
    }
    const headers = ['Host: localhost', 'X-Forwarded-For: 127.0.0.1', 'Forwarded: for=127.0.0.1', 'X-Forwarded-By: a']
    expect(await curl(far, `${base}/kv/k`, ...headers.flatMap((header) => ['-H', header]))).toMatch(REFUSED)
    expect(await curl(far, `${base}/readyz?verbose`)).toMatch(/ 200$/)
    expect(await curl(far, `http://${near.ipv4}:9090/metrics`)).toMatch(/ 200$/)
    expect(await curl(far, `http://${near.ipv4}:9090/kv/k`)).toMatch(REFUSED)
  })

  it('a server with TLS but no password refuses remote clients', async () => {
    const { near, far } = await linkedHosts()
    const { directory } = await createSecuritySettings()
    const pair = [`--tls-cert=${join(directory, 'node-1.crt')}`, `--tls-key=${join(directory, 'node-1.key')}`]
    await start(near, ['--raft=false', ...pair, '--tls-ports=resp,http'])
    // The certificate doesn't name these addresses.
    expect(await redis(near, '127.0.0.1', '--tls', '--insecure', 'PING')).toBe('PONG')
    expect(await redis(far, near.ipv4, '--tls', '--insecure', 'PING')).toMatch(DENIED)
    expect(await curl(far, `https://${near.ipv4}:8080/kv/k`, '--insecure')).toMatch(REFUSED)
  })

  it.each([
    ['--protected-mode=false', ['--protected-mode=false'], {}],
    ['ATLAS_PROTECTED_MODE=false', [], { ATLAS_PROTECTED_MODE: 'false' }],
  ])('with %s, a server without a password serves remote clients', async (_, flags, environment) => {
    const { near, far } = await linkedHosts()
    const server = await start(near, ['--raft=false', ...flags], environment)
    await server.waitForOutput('[WARN] atlas: --listen :6379 is open to all interfaces without password')
    expect(await redis(far, near.ipv4, 'SET', 'k', 'remote')).toBe('OK')
    expect(await curl(far, `http://${near.ipv4}:8080/kv/k`)).toMatch(/"value":"remote".* 200$/)
  })

  it('a server with a password serves remote clients that send it, even after a reload finds it removed', async () => {
    const { near, far } = await linkedHosts()
    const passwords = fileWith(PASSWORD)
    const config = fileWith(`security: { requirepass_file: ${passwords} }`)
    const server = await start(near, ['--raft=false', `--config=${config}`])
    writeFileSync(passwords, `# ${PASSWORD}`)
    writeFileSync(config, 'security: { protected_mode: false }')
    server.child.kill('SIGHUP')
    await server.waitForOutput('Keeping the previous passwords')
    await server.waitForOutput('Settings reloaded')
    const url = `http://${near.ipv4}:8080/kv/k`
    expect(await redis(far, near.ipv4, 'SET', 'k', 'v')).toMatch(/^NOAUTH/)
    expect(await curl(far, url)).toMatch(/ 401$/)
    expect(await redis(far, near.ipv4, '--no-auth-warning', '-a', PASSWORD, 'SET', 'k', 'v')).toBe('OK')
    expect(await curl(far, url, '--user', `default:${PASSWORD}`)).toMatch(/ 200$/)
  })

  it('a password that a reload finds leaves protected mode on, and the log asks for a restart', async () => {
    const { near, far } = await linkedHosts()
    const config = fileWith('atlas: { log_level: info }')
    const server = await start(near, ['--raft=false', `--config=${config}`])
    writeFileSync(config, `security: { requirepass_file: ${fileWith(PASSWORD)} }`)
    server.child.kill('SIGHUP')
    await server.waitForOutput(/requirepass_file .* needs a restart/)
    expect(await redis(far, near.ipv4, 'GET', 'k')).toMatch(DENIED)
    expect(await curl(far, `http://${near.ipv4}:8080/kv/k`)).toMatch(REFUSED)
  })

  it('a remote node that asks to join over HTTP or RESP logs that protected mode refuses it', async () => {
    const { near, far } = await linkedHosts()
    await start(near, nodeFlags('a', near))
    const joiner = await start(far, [...nodeFlags('b', far), `--raft-join=${near.ipv4}:8080,${near.ipv4}:6379`])
    await joiner.waitForOutput(/Not joined yet .*HTTP 403: Atlas KV is in protected mode/)
    await joiner.waitForOutput(/Not joined yet .*DENIED Atlas KV is in protected mode/)
    expect(await redis(near, '127.0.0.1', 'INFO', 'raft')).toContain('raft_voters:1')
  })

  it('atlasctl status names protected mode as the reason that a member refuses it', async () => {
    const { near, far } = await linkedHosts()
    const peers = `--raft-peers=a:${near.ipv4}:7000,b:${far.ipv4}:7000`
    await Promise.all([start(near, [...nodeFlags('a', near), peers]), start(far, [...nodeFlags('b', far), peers])])
    await poll(async () => (await redis(near, '127.0.0.1', 'RAFT', 'NODES')).includes(`${far.ipv4}:8080`))
    expect(await near.run(process.execPath, ATLASCTL, 'status')).toMatch(/\bb\b.* is in protected mode/)
  })
})
