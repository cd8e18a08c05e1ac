// Re-executes the run in private Linux namespaces, where it can create networks and mount file systems without
// privileges. The namespaces, and everything in them, are destroyed when the run exits.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'

const INSIDE = 'HELIOS_CHAOS_ISOLATED'
const NAMESPACES = ['--user', '--map-root-user', '--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc']
/** Probe command that exercises the capabilities the run will need. */
const PROBE_COMMAND =
  'mount -t tmpfs tmpfs /run && ip netns add probe && ip link add probe type veth peer name eth0 netns probe'
const PROBE_TIMEOUT_MS = 10_000

export function isIsolated(): boolean {
  return process.env[INSIDE] !== undefined
}

/** Returns the reason namespaces are unavailable on this machine, or null if they are available. */
export function whyNotIsolated(): string | null {
  if (process.platform !== 'linux') return 'only Linux has network namespaces'
  const options = { encoding: 'utf8', timeout: PROBE_TIMEOUT_MS } as const
  const { status, error, stderr } = spawnSync('unshare', [...NAMESPACES, 'sh', '-c', PROBE_COMMAND], options)
  if (status === 0) return null
  return error?.message ?? (stderr.trim().split('\n').at(-1) || `unshare ended with ${status}`)
}

/** Re-executes this program inside the namespaces and returns its exit code. */
export async function runIsolated(): Promise<number> {
  const [program = '', ...args] = process.argv.slice(1)
  const inside = spawn('unshare', [...NAMESPACES, process.execPath, program, ...args], {
    stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    env: { ...process.env, [INSIDE]: 'yes' },
  })
  // unshare doesn't forward signals, so send them over IPC. If this process exits without a signal, the child sees the
  // channel close.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => inside.connected && inside.send(signal))
  }
  const [code] = (await once(inside, 'exit')) as [number | null]
  return code ?? 1
}
