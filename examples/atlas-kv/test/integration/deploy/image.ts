// Reproduces the Docker image in a local folder by running the Dockerfile's own commands.
import { execFile } from 'node:child_process'
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { readText } from './machine.js'

const SOURCES = fileURLToPath(new URL('../../../../../', import.meta.url))

interface Instruction {
  readonly name: string
  readonly text: string
}

/** The image's folders, and the start and health check commands of the Dockerfile's last stage. */
export interface Image {
  readonly folders: Readonly<Record<string, string>>
  readonly command: readonly string[]
  readonly healthCheck: readonly string[]
}

function instructions(): readonly Instruction[] {
  const lines = readText('Dockerfile')
    .replaceAll(/^#.*\n/gm, '')
    .replaceAll('\\\n', ' ')
    .split('\n')
    .filter(Boolean)
  return lines.map((line) => ({ name: line.split(' ')[0] ?? '', text: line.slice(line.indexOf(' ') + 1).trim() }))
}

/** Runs the Dockerfile's RUN steps in `directory`. Takes about 30 seconds, because they pack the program. */
export async function buildImage(directory: string): Promise<Image> {
  const all = instructions()
  const text = (name: string): string => all.findLast((each) => each.name === name)?.text ?? ''
  mkdirSync(directory)
  for (const { text: line } of all.filter(({ name }) => name === 'RUN')) {
    const here = line
      .replaceAll(/(?<= )\/(?=(app|packed|data|secret)\b)/g, `${directory}/`)
      // The image's `node` user doesn't exist on this machine.
      .replaceAll(' -o node -g node', '')
    await promisify(execFile)('sh', ['-ec', here], { cwd: SOURCES, maxBuffer: 2 ** 26 })
  }
  return {
    folders: { '/app': join(directory, 'app'), '/data': join(directory, 'data') },
    command: JSON.parse(text('CMD')) as string[],
    healthCheck: JSON.parse(text('HEALTHCHECK').replace(/^.*?CMD /, '')) as string[],
  }
}
