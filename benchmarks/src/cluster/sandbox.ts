// A temporary directory and the processes that work in it. Both are removed when the measurement ends or is interrupted.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { running } from './running.js'

/**
 * A process that can be killed. `kill` sends the signal synchronously, and returns a promise that resolves when the
 * process has exited.
 */
export interface Killable {
  readonly pid: number | undefined
  kill(): Promise<void>
}

export interface Sandbox {
  readonly directory: string
  add<P extends Killable>(process: P): P
  /** Returns the ids of all processes that were added so far. */
  pids(): readonly number[]
}

export async function inSandbox<T>(parent: string, use: (sandbox: Sandbox) => Promise<T>): Promise<T> {
  mkdirSync(parent, { recursive: true })
  const directory = mkdtempSync(join(resolve(parent), 'run-'))
  const processes: Killable[] = []
  // Kill the clients before their server, or they would log connection errors.
  const killAll = () => Promise.all(processes.toReversed().map((each) => each.kill()))
  const remove = () => rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
  const interruptible = {
    end() {
      void killAll()
      remove()
    },
  }
  running.add(interruptible)
  try {
    return await use({
      directory,
      add(each) {
        processes.push(each)
        return each
      },
      pids: () => processes.flatMap(({ pid }) => pid ?? []),
    })
  } finally {
    await killAll()
    remove()
    running.delete(interruptible)
  }
}
