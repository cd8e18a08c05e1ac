// Tests one feature on one runtime, by running its processes in a folder where the packages are installed.
import { execFile, spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs'
import { join, sep } from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { freePorts } from '../../../test/support/free-addresses.js'

const TIMEOUT_MS = 60_000
const ERROR = /^(?:error: )?(?:Uncaught )?(?:\(in promise\) )?(?:error: )?((?:\w*Error\b|error:).*)$/im
const env = { ...process.env, NO_COLOR: '1', FORCE_COLOR: '0' }

/**
 * Resolves with null on success, otherwise a one-line reason. `program` is the runtime's binary followed by its leading
 * arguments.
 */
export async function problemOf(feature, program, folder) {
  const directory = mkdtempSync(join(folder, 'data-'))
  const inFolder = (problem) => problem?.replaceAll(`${folder}${sep}`, '') ?? null
  if (feature.isExample) return inFolder(await problemOfExample(program, folder, directory))
  for (const { args, signal = null } of feature.processes) {
    const known = args.map((word) => (word === 'DIRECTORY' ? directory : word))
    const problem = await problemOfProcess(program, known, { folder, signal })
    if (problem !== null) return inFolder(problem)
  }
  return null
}

function problemOfProcess([binary, ...before], args, { folder, signal }) {
  return new Promise((resolve) => {
    const options = { cwd: folder, env, timeout: TIMEOUT_MS, killSignal: 'SIGTERM' }
    execFile(binary, [...before, ...args], options, (error, stdout, stderr) => {
      const hasPassed =
        /^ok$/m.test(stdout) && (error?.signal ?? null) === signal && (error === null || signal !== null)
      resolve(hasPassed ? null : reasonIn(stderr, error))
    })
  })
}

/** Returns a one-line reason: the first error in a process's output, or else how it exited. */
export function reasonIn(stderr, error) {
  const text = stripVTControlCharacters(stderr)
  const [, found] = ERROR.exec(text) ?? []
  if (found !== undefined) return found
  if (error?.killed) return `no end after ${TIMEOUT_MS / 1000} s`
  return `ended by ${error?.signal ?? `exit code ${error?.code ?? 0}`}: ${text.trim().split('\n')[0]}`
}

/** Runs three `raft-example` processes, and waits for the leader to log its sample write. */
async function problemOfExample([binary, ...before], folder, directory) {
  const ids = ['node-1', 'node-2', 'node-3']
  const ports = await freePorts(ids.length)
  const members = ids.map((id, at) => ({ id, address: `127.0.0.1:${ports[at]}` }))
  const children = members.map(({ id, address }) => {
    const raft = { node_id: id, bind_addr: address, peers: members.filter((member) => member.id !== id) }
    const data = join(directory, id)
    mkdirSync(data)
    const config = join(directory, `${id}.json`)
    writeFileSync(
      config,
      JSON.stringify({ atlas: { data_dir: data, raft: { ...raft, data_dir: join(data, 'raft') } } }),
    )
    const args = [...before, 'node_modules/atlas-kv/bin/raft-example.js', id, '--config', config]
    return spawn(binary, args, { cwd: folder, env })
  })
  const ends = children.map((child) => new Promise((resolve) => child.once('close', resolve)))
  try {
    return await writtenBy(children)
  } finally {
    for (const child of children) child.kill('SIGTERM')
    const late = setTimeout(() => children.forEach((child) => child.kill('SIGKILL')), TIMEOUT_MS / 4)
    await Promise.all(ends)
    clearTimeout(late)
  }
}

/** Resolves with null once a process has written the sample data, or with a reason if one exits first. */
function writtenBy(children) {
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve(`nothing written after ${TIMEOUT_MS / 1000} s`), TIMEOUT_MS)
    const settle = (problem) => {
      clearTimeout(timer)
      resolve(problem)
    }
    for (const child of children) {
      let output = ''
      const listen = (chunk) => {
        output += chunk
        if (output.includes('Set user:1:name = Alice')) settle(null)
      }
      child.stdout.on('data', listen)
      child.stderr.on('data', listen)
      child.once('close', (code, signal) => settle(reasonIn(output, { code, signal })))
    }
  })
}
