// Two private network namespaces that are linked only to each other. Each sees the other as a remote machine, and
// ports that are opened on all interfaces there can't be reached from outside.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { promisify } from 'node:util'
import { onTestFinished } from 'vitest'

export interface Host {
  readonly ipv4: string
  readonly ipv6: string
  /** Command prefix that runs a program on this host. */
  readonly runner: readonly string[]
  /** Runs a program on this host. Resolves with its output, whatever its exit code. */
  run(...command: readonly string[]): Promise<string>
}

/** Creates the hosts for the current test. Needs the facility `networkNamespace`. */
export async function linkedHosts(): Promise<{ readonly near: Host; readonly far: Host }> {
  const nearPid = await holdNamespace(['unshare', '--user', '--map-root-user', '--net'])
  const farPid = await holdNamespace([...runnerOf(nearPid), 'unshare', '--net'])
  await ip(nearPid, `link add eth0 type veth peer name eth0 netns ${farPid}`)
  return { near: await configure(nearPid, 1), far: await configure(farPid, 2) }
}

/** Starts a process that keeps a namespace alive until its input closes, and returns its id. */
async function holdNamespace([program = '', ...args]: readonly string[]): Promise<number> {
  const holder = spawn(program, [...args, 'sh', '-c', 'echo $$; exec cat'], { stdio: ['pipe', 'pipe', 'inherit'] })
  onTestFinished(() => void holder.stdin.end())
  return Number(String(await once(holder.stdout, 'data')))
}

async function configure(pid: number, number: number): Promise<Host> {
  const ipv4 = `192.0.2.${number}`
  const ipv6 = `2001:db8::${number}`
  await ip(pid, `address add ${ipv4}/24 dev eth0`)
  // Duplicate address detection would keep the address unusable for a second.
  await ip(pid, `address add ${ipv6}/64 dev eth0 nodad`)
  for (const link of ['lo', 'eth0']) await ip(pid, `link set ${link} up`)
  return { ipv4, ipv6, runner: runnerOf(pid), run: (...command) => outputOf([...runnerOf(pid), ...command]) }
}

function runnerOf(pid: number): readonly string[] {
  return ['nsenter', `--target=${pid}`, '--user', '--net', '--preserve-credentials']
}

async function ip(pid: number, command: string): Promise<void> {
  const [program = '', ...args] = runnerOf(pid)
  await promisify(execFile)(program, [...args, 'ip', ...command.split(' ')])
}

function outputOf([program = '', ...args]: readonly string[]): Promise<string> {
  return new Promise((resolve) => {
    execFile(program, args, (_error, stdout, stderr) => resolve(`${stdout}${stderr}`.trim()))
  })
}
