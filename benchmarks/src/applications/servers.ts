// Runs Redis and PostgreSQL on free loopback ports, with their data in a sandbox.
import { execFileSync, spawn } from 'node:child_process'
import { chmodSync, chownSync, mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '../../../test/support/free-addresses.js'
import { UsageError } from '../base/command-line.js'
import type { Killable, Sandbox } from '../cluster/sandbox.js'
import { familyOf, unlessEnded } from '../measure/process-family.js'

const HOST = '127.0.0.1'
const NOBODY = 65_534

/** `redis` is Redis with `appendfsync always`, and `everysec` is Redis with `appendfsync everysec`. */
export type ServerName = 'redis' | 'everysec' | 'postgres'

/** The connection options for a server's clients. */
export type ServerStore = { readonly redis: object } | { readonly postgres: object }

interface Server {
  readonly store: ServerStore
  /** Starts the server, or restarts it with its data. */
  start(): Promise<Killable>
}

interface User {
  readonly uid?: number
  readonly gid?: number
  readonly cwd?: string
}

/** @throws UsageError if the server is not installed */
export function serverVersion(name: ServerName): string {
  if (name === 'postgres') return `PostgreSQL ${/\d\S+/.exec(output('postgres', ['--version']))?.[0]}`
  return `Redis ${/(?<=v=)\S+/.exec(output('redis-server', ['--version']))?.[0]}`
}

export async function prepareServer(name: ServerName, sandbox: Sandbox): Promise<Server> {
  const [port] = await freePorts(1)
  if (name === 'postgres') return preparePostgres(String(port), sandbox)
  const appendfsync = name === 'redis' ? 'always' : 'everysec'
  const options = { port, bind: HOST, dir: sandbox.directory, save: '', appendonly: 'yes', appendfsync }
  const flags = Object.entries(options).flatMap(([option, value]) => [`--${option}`, String(value)])
  return { store: { redis: { host: HOST, port } }, start: () => serve(sandbox, 'redis-server', flags) }
}

/** Sets up PostgreSQL with its default settings, which flush every commit. */
function preparePostgres(port: string, sandbox: Sandbox): Server {
  const directory = join(sandbox.directory, 'postgres')
  mkdirSync(directory)
  // PostgreSQL refuses to run as root.
  const user: User = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY, cwd: directory } : {}
  if (user.uid !== undefined) {
    chmodSync(sandbox.directory, 0o711)
    chownSync(directory, NOBODY, NOBODY)
  }
  output('initdb', ['-D', directory, '-U', 'bench', '--auth=trust', '--no-sync'], user)
  return {
    store: { postgres: { host: HOST, port: Number(port), user: 'bench', database: 'postgres', migrate: true } },
    start: () => serve(sandbox, 'postgres', ['-D', directory, '-h', HOST, '-p', port, '-k', ''], user),
  }
}

function output(command: string, flags: readonly string[], user: User = {}): string {
  try {
    return execFileSync(command, flags, { ...user, encoding: 'utf8' })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
    throw new UsageError(`${command} is not on the PATH: install it, or leave its system out with --systems`)
  }
}

function serve(sandbox: Sandbox, command: string, flags: readonly string[], user: User = {}): Promise<Killable> {
  const child = spawn(command, flags, user)
  const exited = new Promise<void>((resolve) => child.once('exit', () => resolve()))
  const server = sandbox.add({
    pid: child.pid,
    kill() {
      // Suspend the server first, so that it can't fork while its children are being killed.
      if (child.pid !== undefined && child.kill('SIGSTOP')) {
        for (const pid of familyOf([child.pid])) unlessEnded(() => process.kill(pid, 'SIGKILL'), true)
      }
      return exited
    },
  })
  let captured = ''
  return new Promise((resolve, reject) => {
    const onData = (text: Buffer): void => {
      captured = `${captured}${text}`.slice(-2_000)
      if (/ready to accept/i.test(captured)) resolve(server)
    }
    child.stdout.on('data', onData)
    child.stderr.on('data', onData)
    child.once('exit', () => reject(new Error(`${command} ended before it was ready:\n${captured}`)))
  })
}
