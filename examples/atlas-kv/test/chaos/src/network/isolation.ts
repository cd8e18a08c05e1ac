// Starts the run again in namespaces of its own, where it may make networks and mount disks without any rights on the machine. They end
// with it, and so does everything in them.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'

const INSIDE = 'HELIOS_CHAOS_ISOLATED'
const NAMESPACES = ['--user', '--map-root-user', '--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc']
/** Whatever the run needs later. */
const ATTEMPT =
  'mount -t tmpfs tmpfs /run && ip netns add probe && ip link add probe type veth peer name eth0 netns probe'
const ATTEMPT_MS = 10_000

export function isIsolated(): boolean {
  return process.env[INSIDE] !== undefined
}

/** Why there can be no such namespaces here; null when there can. */
export function whyNotIsolated(): string | null {
  if (process.platform !== 'linux') return 'only Linux has network namespaces'
  const options = { encoding: 'utf8', timeout: ATTEMPT_MS } as const
  const { status, error, stderr } = spawnSync('unshare', [...NAMESPACES, 'sh', '-c', ATTEMPT], options)
  if (status === 0) return null
  return error?.message ?? (stderr.trim().split('\n').at(-1) || `unshare ended with ${status}`)
}

/** Runs this program once more, inside. Returns its exit code. */
export async function runIsolated(): Promise<number> {
  const [program = '', ...args] = process.argv.slice(1)
  const inside = spawn('unshare', [...NAMESPACES, process.execPath, program, ...args], {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    env: { ...process.env, [INSIDE]: 'yes' },
  })
  // unshare takes no signals. When this process ends without one, the channel tells.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => inside.connected && inside.send(signal))
  }
  const [code] = (await once(inside, 'exit')) as [number | null]
  return code ?? 1
}
