// The parent's handle to a node in a child process, which it can call over IPC, pause, resume, kill and restart.
import { fork } from 'node:child_process'
import { join } from 'node:path'

export class NodeProcess {
  address = '127.0.0.1:0'
  /** True once started and until killed, even while paused. */
  isUp = false
  isStopped = false
  /** Whether the node of the current child process has been stopped gracefully. */
  hasStopped = false
  #child
  #calls = new Map()
  #lastCall = 0

  /**
   * @param program - the file to run, which responds to `{ call, type, …args }` with `{ call, value }` or
   * `{ call, error }`
   * @param args - its command-line arguments
   */
  constructor({ id, directory, program, args = [] }) {
    Object.assign(this, { id, directory: join(directory, id), program, args })
  }

  /** An object that identifies the current child process, and changes with each restart. */
  get incarnation() {
    return this.#child
  }

  get pendingCalls() {
    return this.#calls.size
  }

  async listen() {
    this.spawn()
    this.address = await this.ask('listen', { listen: this.address })
  }

  spawn({ stdout = 'ignore', stderr = 'inherit' } = {}) {
    this.#child = fork(this.program, this.args, { stdio: ['ignore', stdout, stderr, 'ipc'] })
    this.hasStopped = false
    const calls = new Map()
    this.#calls = calls
    this.#child.on('message', ({ call, value, error }) => {
      // Notifications have no call, and a reply can arrive after the exit has rejected its call.
      if (!calls.has(call)) return
      const { resolve, reject } = calls.get(call)
      calls.delete(call)
      if (error === undefined) resolve(value)
      else reject(Object.assign(new Error(error.message), error))
    })
    this.#child.on('exit', () => {
      this.isUp = false
      for (const { reject } of calls.values()) reject(gone())
      calls.clear()
    })
    return this.#child
  }

  /** Starts the node in the child process, passing any extra settings that its program needs. */
  async run(settings) {
    const { id, directory } = this
    await this.ask('start', { id, directory, ...settings })
    this.isUp = true
  }

  ask(type, args = {}) {
    return new Promise((resolve, reject) => {
      if (!this.#child.connected) return reject(gone())
      this.#lastCall += 1
      this.#calls.set(this.#lastCall, { resolve, reject })
      this.#child.send({ call: this.#lastCall, type, ...args }, (error) => error && reject(gone()))
    })
  }

  /** Pauses the process; calls wait until it resumes. */
  sigstop() {
    this.isStopped = true
    this.#child.kill('SIGSTOP')
  }

  sigcont() {
    this.isStopped = false
    this.#child.kill('SIGCONT')
  }

  async kill() {
    this.isUp = false
    const exit = new Promise((resolve) => this.#child.once('exit', resolve))
    this.#child.kill('SIGKILL')
    await exit
  }

  /** Stops the process gracefully, as for an upgrade. */
  async stop() {
    this.isUp = false
    const exit = new Promise((resolve) => this.#child.once('exit', resolve))
    await this.ask('stop')
    this.hasStopped = true
    this.#child.disconnect()
    await exit
  }

  /** Kills the process, whatever its state. */
  end() {
    this.#child?.kill('SIGKILL')
  }
}

/** Returns the error for a call whose outcome is unknown because the process exited. */
function gone() {
  return Object.assign(new Error('the process was killed'), { code: 'KILLED', outcome: 'unknown' })
}
