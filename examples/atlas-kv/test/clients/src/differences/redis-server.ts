// A real redis-server for comparison tests, listening on its own socket file.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { createConnection, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

const version = String(spawnSync('redis-server', ['--version']).stdout)
/** Atlas KV matches Redis 7.0 on x86-64. With any other version or architecture, cases known to differ are skipped. */
const isRelease70 = version.includes(' v=7.0.')
export const isX86: boolean = process.arch === 'x64'

/** Errors that later releases have reworded, and their text in 7.0. */
const REWORDED: readonly (readonly [later: RegExp, text: string])[] = [
  [/^(-ERR unknown command '[^']*')\r\n$/, '$1, with args beginning with: \r\n'],
  [/^-NOPERM User \S+ has no /, '-NOPERM this user has no '],
  [/^(-NOAUTH .* HELLO )<proto> /, '$1'],
]

/** Rewrites a reply from the installed server into the wording of Redis 7.0. */
export function asRedis70Reply(reply: string): string {
  return isRelease70 ? reply : REWORDED.reduce((text, [later, earlier]) => text.replace(later, earlier), reply)
}

/** Returns the end offset of the reply that begins at `start`, or -1 if the reply is incomplete. */
function replyEnd(text: string, start: number): number {
  const line = text.indexOf('\r\n', start)
  if (line < 0) return -1
  const count = Number(text.slice(start + 1, line))
  let end = line + 2
  const type = text[start] ?? ''
  if ('$='.includes(type) && count >= 0) end += count + 2
  const items = type === '%' ? 2 * count : '*~'.includes(type) ? count : 0
  for (let i = 0; i < items && end >= 0; i++) end = replyEnd(text, end)
  return end > text.length ? -1 : end
}

export class RedisConnection {
  #text = ''
  #waiting: (() => void) | null = null
  readonly socket: Socket

  constructor(socket: Socket) {
    this.socket = socket
    socket.on('data', (chunk: Buffer) => {
      this.#text += chunk.toString('latin1')
      this.#waiting?.()
    })
  }

  async send(args: readonly Buffer[]): Promise<string> {
    const parts = args.flatMap((arg) => [Buffer.from(`$${arg.length}\r\n`), arg, Buffer.from('\r\n')])
    this.socket.write(Buffer.concat([Buffer.from(`*${args.length}\r\n`), ...parts]))
    for (;;) {
      const end = this.#text === '' ? -1 : replyEnd(this.#text, 0)
      if (end >= 0) {
        const reply = this.#text.slice(0, end)
        this.#text = this.#text.slice(end)
        return reply
      }
      await new Promise<void>((resolve) => {
        this.#waiting = resolve
      })
    }
  }
}

export class RedisServer {
  readonly #directory: string
  readonly #process: ChildProcess
  readonly #connections: RedisConnection[] = []

  private constructor(directory: string, process: ChildProcess) {
    this.#directory = directory
    this.#process = process
  }

  /** @param settings - extra command-line flags for redis-server */
  static async start(...settings: readonly string[]): Promise<RedisServer> {
    const directory = mkdtempSync(join(tmpdir(), 'atlas-redis-'))
    const own = ['--port', '0', '--save', '', '--dir', directory]
    const process = spawn('redis-server', [...own, '--unixsocket', join(directory, 'redis.sock'), ...settings])
    await new Promise<void>((resolve, reject) => {
      let output = ''
      process.stdout.on('data', (chunk: Buffer) => {
        output += chunk.toString()
        if (/ready to accept connections/i.test(output)) resolve()
      })
      process.once('exit', () => reject(new Error(`redis-server ended: ${output}`)))
    })
    return new RedisServer(directory, process)
  }

  async connect(): Promise<RedisConnection> {
    const socket = createConnection(join(this.#directory, 'redis.sock'))
    await new Promise((resolve) => socket.once('connect', resolve))
    const connection = new RedisConnection(socket)
    this.#connections.push(connection)
    return connection
  }

  async stop(): Promise<void> {
    for (const { socket } of this.#connections) socket.destroy()
    this.#process.kill('SIGKILL')
    await new Promise((resolve) => this.#process.once('close', resolve))
    rmSync(this.#directory, { recursive: true })
  }
}
