// Prometheus itself, for tests of what it is given: Debian's package `prometheus`.
import { spawnSync } from 'node:child_process'

const PROGRAMS = ['prometheus', 'promtool']

/** False where it isn't installed, with a line that says what is skipped. @throws Error in CI, where nothing may be skipped */
export function hasPrometheus(skipped: string): boolean {
  const missing = PROGRAMS.filter((program) => spawnSync(program, ['--version']).status !== 0)
  if (missing.length === 0) return true
  const what = `${missing.join(' and ')} not installed (Debian: apt install prometheus)`
  if (process.env['CI'] !== undefined && process.env['CI'] !== 'false') throw new Error(what)
  console.log(`skipped: ${skipped}, ${what}`)
  return false
}

/** What a run of promtool says. */
export function promtool(
  args: readonly string[],
  input = '',
): { readonly status: number | null; readonly said: string } {
  const { status, stdout, stderr } = spawnSync('promtool', [...args], { input, encoding: 'utf8' })
  return { status, said: `${stdout}${stderr}` }
}
