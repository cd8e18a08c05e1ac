// Helpers for testing the monitoring files with the real Prometheus tools (Debian package `prometheus`).
import { spawnSync } from 'node:child_process'

/** Runs promtool and returns its exit status and output. */
export function promtool(
  args: readonly string[],
  input = '',
): { readonly status: number | null; readonly said: string } {
  const { status, stdout, stderr } = spawnSync('promtool', [...args], { input, encoding: 'utf8' })
  return { status, said: `${stdout}${stderr}` }
}
