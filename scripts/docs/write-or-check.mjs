// The last step of each generator of committed files: writes them, or with `--check` only reports the stale ones.
import { existsSync, mkdirSync, readFileSync, unlinkSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

/**
 * With `--check`, sets the exit code to 1 if a file is stale.
 * @param files - maps each path below `root` to its text, or to null if the file must not exist
 * @param command - the command that updates the files
 */
export function writeOrCheck(files, { root, command }) {
  for (const [path, text] of files) {
    const file = join(root, path)
    const current = existsSync(file) ? readFileSync(file, 'utf8').replaceAll('\r\n', '\n') : null
    if (current === text) continue
    if (process.argv.includes('--check')) {
      console.log(`${describeDifference(path, { current, text })}: run \`${command}\``)
      process.exitCode = 1
    } else if (text === null) {
      unlinkSync(file)
      console.log(`removed ${path}`)
    } else {
      mkdirSync(dirname(file), { recursive: true })
      writeFileSync(file, text)
      console.log(`wrote ${path}`)
    }
  }
}

function describeDifference(path, { current, text }) {
  if (current === null) return `${path} is missing`
  if (text === null) return `${path} is no longer generated`
  const lines = text.split('\n')
  const currentLines = current.split('\n')
  const first = lines.findIndex((line, at) => line !== currentLines[at])
  return `${path}:${1 + (first === -1 ? lines.length : first)} is stale`
}
