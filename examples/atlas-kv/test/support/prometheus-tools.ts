// Helpers for testing the monitoring files with the real Prometheus tools (Debian package `prometheus`).
import { spawnSync } from 'node:child_process'

const PROGRAMS = ['prometheus', 'promtool']

/**
 * Returns whether Prometheus is installed. If it isn't, logs what is being skipped.
 * @throws Error in CI, where skipping isn't allowed
 */
export function hasPrometheus(skipped: string): boolean {
  const missing = PROGRAMS.filter((program) => spawnSync(program, ['--version']).status !== 0)
  if (missing.length === 0) return true
  const what = `${missing.join(' and ')} not installed (Debian: apt install prometheus)`
  if (process.env['CI'] !== undefined && process.env['CI'] !== 'false') throw new Error(what)
  console.log(`skipped: ${skipped}, ${what}`)
  return false
}

/** Runs promtool and returns its exit status and output. */
export function promtool(
  args: readonly string[],
  input = '',
): { readonly status: number | null; readonly said: string } {
  const { status, stdout, stderr } = spawnSync('promtool', [...args], { input, encoding: 'utf8' })
  return { status, said: `${stdout}${stderr}` }
}
