// Where the nodes keep their data, and which of them can have a full disk: one node has a small file system of its own where that is
// possible, and elsewhere every node can be told to behave as if its disk were full.
import { execFileSync } from 'node:child_process'
import { cpSync, lstatSync, mkdirSync, readdirSync, renameSync, rmdirSync, rmSync, statfsSync } from 'node:fs'
import { join } from 'node:path'
import type { Member } from './member.js'

/** Takes memory only for what lies on it. */
const ROOMY = 'size=2g'
/** Left free when it is full, so that the node notices by itself. */
const REST_BYTES = 64 * 1024

export class Disks {
  readonly #root: string
  /** Of the node with the small one. */
  #small: string | null = null

  private constructor(root: string) {
    this.#root = root
  }

  static make(root: string, members: readonly Member[]): Disks {
    const disks = new Disks(root)
    for (const { id } of members) mkdirSync(disks.directory(id), { recursive: true, mode: 0o700 })
    return disks
  }

  /** Gives that node a file system of its own. Throws where that isn't allowed. */
  mountSmall({ id }: Member): void {
    execFileSync('mount', ['-t', 'tmpfs', '-o', `${ROOMY},mode=0700`, 'tmpfs', this.directory(id)], { stdio: 'pipe' })
    this.#small = id
  }

  directory(id: string): string {
    return join(this.#root, id)
  }

  /** Keeps the directory itself, which may be a mount point. */
  wipe({ id }: Member): void {
    for (const name of readdirSync(this.directory(id))) rmSync(join(this.directory(id), name), { recursive: true })
  }

  hasSmall({ id }: Member): boolean {
    return this.#small === id
  }

  /** Makes the small disk as small as what lies on it. */
  fill({ id }: Member): void {
    const { blocks, bfree, bsize } = statfsSync(this.directory(id))
    this.#resize(id, `size=${(blocks - bfree) * bsize + REST_BYTES}`)
  }

  free({ id }: Member): void {
    this.#resize(id, ROOMY)
  }

  /** @param keeps - whether what lies on the small disk is moved to a larger one */
  close(keeps: boolean): void {
    if (this.#small === null) return
    const path = this.directory(this.#small)
    if (keeps) cpSync(path, `${path}-kept`, { recursive: true, filter: (source) => !lstatSync(source).isSocket() })
    execFileSync('umount', ['--lazy', path])
    if (keeps) {
      rmdirSync(path)
      renameSync(`${path}-kept`, path)
    }
    this.#small = null
  }

  #resize(id: string, size: string): void {
    execFileSync('mount', ['-o', `remount,${size}`, this.directory(id)], { stdio: 'pipe' })
  }
}
