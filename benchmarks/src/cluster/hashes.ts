// Password hashes that occupy Node's thread pool, as a burst of logins does in an application.
import { scrypt } from 'node:crypto'
import { promisify } from 'node:util'

const KEY_BYTES = 32

export class Hashes {
  #count = 0
  #loops: readonly Promise<void>[] = []

  /** Waits until the current hashes have ended, then keeps `count` of them in flight until the next call. */
  async keepRunning(count: number): Promise<null> {
    this.#count = 0
    await Promise.all(this.#loops)
    this.#count = count
    this.#loops = Array.from({ length: count }, async () => {
      while (this.#count > 0) await promisify(scrypt)('password', 'salt', KEY_BYTES)
    })
    return null
  }
}
