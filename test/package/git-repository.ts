// Copies this project's sources, including uncommitted changes, into a new git repository and serves it on loopback:
// the equivalent of `git+https:` without a certificate.
import { spawn } from 'node:child_process'
import { cpSync, existsSync } from 'node:fs'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { basename, dirname, join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { execute, root } from './user-project.js'

const AUTHOR = ['-c', 'user.name=test', '-c', 'user.email=test@localhost']

/** Returns the id of the commit. */
export async function createRepository(directory: string): Promise<string> {
  const listed = await execute('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], { cwd: root })
  for (const path of listed.stdout.split('\0')) {
    if (path !== '' && existsSync(join(root, path))) cpSync(join(root, path), join(directory, path))
  }
  await execute('git', ['init', '--quiet'], { cwd: directory })
  await execute('git', ['add', '--all'], { cwd: directory })
  await execute('git', [...AUTHOR, 'commit', '--quiet', '--no-gpg-sign', '--message', 'sources'], { cwd: directory })
  const { stdout } = await execute('git', ['rev-parse', 'HEAD'], { cwd: directory })
  return stdout.trim()
}

export async function serveRepository(directory: string): Promise<{ readonly server: Server; readonly url: string }> {
  const server = createServer((request, response) => {
    answer(request, response, dirname(directory)).catch((error: unknown) => response.destroy(error as Error))
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  return { server, url: `http://127.0.0.1:${port}/${basename(directory)}` }
}

/** Git comes with a CGI program that speaks its protocol. */
async function answer(request: IncomingMessage, response: ServerResponse, projects: string): Promise<void> {
  const { pathname, search } = new URL(request.url ?? '/', 'http://localhost')
  const env = {
    ...process.env,
    GIT_PROJECT_ROOT: projects,
    GIT_HTTP_EXPORT_ALL: 'yes',
    PATH_INFO: pathname,
    QUERY_STRING: search.slice(1),
    REQUEST_METHOD: request.method,
    CONTENT_TYPE: request.headers['content-type'],
    HTTP_CONTENT_ENCODING: request.headers['content-encoding'],
  }
  const backend = spawn('git', ['http-backend'], { env, stdio: ['pipe', 'pipe', 'inherit'] })
  request.pipe(backend.stdin)
  const output = await buffer(backend.stdout)
  const endOfHead = output.indexOf('\r\n\r\n')
  for (const line of output.toString('latin1', 0, endOfHead).split('\r\n')) {
    const [name = '', value = ''] = line.split(': ')
    if (name === 'Status') response.statusCode = Number.parseInt(value)
    else response.setHeader(name, value)
  }
  response.end(output.subarray(endOfHead + 4))
}
