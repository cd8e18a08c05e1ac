// The real folder that a custom `disk` gets in a simulation. It lasts for one incarnation. Its files are copied at the
// crash, as a killed process leaves them, so whatever `close` does afterwards has no effect on the next incarnation.
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** The contents of a folder by relative path; null for a subfolder, which precedes its files. */
export type Files = ReadonlyMap<string, Buffer | null>

export class StateFolder {
  readonly #initial: Files
  #path: string | null = null

  constructor(initial: Files = new Map()) {
    this.#initial = initial
  }

  /** The folder is created on first use, so a LevelState needs no file system. */
  get path(): string {
    if (this.#path !== null) return this.#path
    const path = (this.#path = mkdtempSync(join(tmpdir(), 'helios-simulation-')))
    for (const [name, bytes] of this.#initial) {
      if (bytes === null) mkdirSync(join(path, name))
      else writeFileSync(join(path, name), bytes)
    }
    return path
  }

  get isUsed(): boolean {
    return this.#path !== null
  }

  read(): Files {
    const path = this.#path
    if (path === null) return this.#initial
    const names = readdirSync(path, { recursive: true, encoding: 'utf8' }).sort()
    const contentsOf = (file: string): Buffer | null => (statSync(file).isDirectory() ? null : readFileSync(file))
    return new Map(names.map((name) => [name, contentsOf(join(path, name))]))
  }

  remove(): void {
    if (this.#path !== null) rmSync(this.#path, { recursive: true, force: true })
    this.#path = null
  }
}
