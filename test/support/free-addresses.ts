// For tests whose members have to know each other's addresses before they listen.
import { randomInt } from 'node:crypto'
import { createServer } from 'node:net'

// A port that the system picks for `listen(0)` can be picked again, for a server or a connection of any test, before its owner listens or
// while it restarts. So these ports are below the system's range, and each worker of vitest walks through a block of its own.
const [FIRST_PORT, BLOCK_COUNT, BLOCK_SIZE] = [16_384, 16, 1_024]
const block = FIRST_PORT + (Number(process.env['VITEST_POOL_ID'] ?? 0) % BLOCK_COUNT) * BLOCK_SIZE
// Another run on the same machine has the same blocks.
let next = randomInt(BLOCK_SIZE)

/** Ports of loopback at which nobody listens. */
export async function freePorts(count: number): Promise<number[]> {
  const ports: number[] = []
  for (let tried = 0; ports.length < count; tried++) {
    if (tried === BLOCK_SIZE) throw new Error(`fewer than ${count} of the ${BLOCK_SIZE} ports from ${block} are free`)
    const port = block + (next++ % BLOCK_SIZE)
    if (await isFree(port)) ports.push(port)
  }
  return ports
}

export async function freeAddresses(count: number): Promise<readonly string[]> {
  return (await freePorts(count)).map((port) => `127.0.0.1:${port}`)
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once('error', () => resolve(false))
    server.listen(port, '127.0.0.1', () => server.close(() => resolve(true)))
  })
}
