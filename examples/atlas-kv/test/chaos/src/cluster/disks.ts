// Manages the nodes' data directories and the full-disk fault. Where mounting is allowed, one node gets its own small
// file system; otherwise any node can be made to simulate a full disk.
import { execFileSync } from 'node:child_process'
import { cpSync, lstatSync, mkdirSync, readdirSync, renameSync, rmdirSync, rmSync, statfsSync } from 'node:fs'
import { join } from 'node:path'
import type { Member } from './member.js'

/** Normal size of the tmpfs, which only uses memory for the files it holds. */
const NORMAL_SIZE = 'size=2g'
/** Space left free on a filled disk, so that the node runs out through its own writes. */
const FREE_BYTES_WHEN_FULL = 64 * 1024

export class Disks {
  readonly #root: string
  /** ID of the node that has the small file system. */
  #small: string | null = null

  private constructor(root: string) {
    this.#root = root
  }

  static make(root: string, members: readonly Member[]): Disks {
    const disks = new Disks(root)
    for (const { id } of members) mkdirSync(disks.directory(id), { recursive: true, mode: 0o700 })
    return disks
  }

  /** Mounts a dedicated tmpfs on the node's data directory. Throws if mounting isn't permitted. */
  mountSmall({ id }: Member): void {
    execFileSync('mount', ['-t', 'tmpfs', '-o', `${NORMAL_SIZE},mode=0700`, 'tmpfs', this.directory(id)], {
      stdio: 'pipe',
    })
    this.#small = id
  }

  directory(id: string): string {
    return join(this.#root, id)
  }

  /** Deletes the node's data but keeps the directory, which may be a mount point. */
  wipe({ id }: Member): void {
    for (const name of readdirSync(this.directory(id))) rmSync(join(this.directory(id), name), { recursive: true })
  }

  hasSmall({ id }: Member): boolean {
    return this.#small === id
  }

  /** Fills the small disk by shrinking it to the size of its contents. */
  fill({ id }: Member): void {
    const { blocks, bfree, bsize } = statfsSync(this.directory(id))
    this.#resize(id, `size=${(blocks - bfree) * bsize + FREE_BYTES_WHEN_FULL}`)
  }

  free({ id }: Member): void {
    this.#resize(id, NORMAL_SIZE)
  }

  /** @param keeps - whether to copy the small disk's contents to the host file system before unmounting */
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
