// A test machine with the Atlas KV programs installed, and helpers to read the deployment files.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import {
  Machine as BareMachine,
  type MachineOptions,
} from '../../../../../test/integration/support/machines/machine.js'
import { type Reply, RespClient } from '../../../src/resp/resp-client.js'

export { Network, stopMachines } from '../../../../../test/integration/support/machines/machine.js'

/** Folder of the programs that the image has under /app. */
export const programFolder: string = fileURLToPath(new URL('../../../bin', import.meta.url))

export class Machine extends BareMachine {
  /** The password that `redis` logs in with. */
  password: string | null = null

  constructor(options: MachineOptions) {
    super({ ...options, programs: [programFolder] })
  }

  async redis(...command: readonly string[]): Promise<Reply> {
    const client = await RespClient.connect(6379, this.address)
    try {
      if (this.password !== null) await client.call('AUTH', this.password)
      return await client.call(...command)
    } finally {
      client.close()
    }
  }
}

export const deployFolder: string = fileURLToPath(new URL('../../../deploy', import.meta.url))

export function readText(path: string): string {
  return readFileSync(join(deployFolder, path), 'utf8')
}
