// Allocates ports for tests whose members must know each other's addresses before they listen.
import { randomInt } from 'node:crypto'
import { createServer } from 'node:net'

// The OS can reassign a `listen(0)` port to another test's server or connection before its owner listens, or while it
// restarts. So these ports lie below the ephemeral range, and each vitest worker cycles through its own block.
const [FIRST_PORT, BLOCK_COUNT, BLOCK_SIZE] = [16_384, 16, 1_024]
const block = FIRST_PORT + (Number(process.env['VITEST_POOL_ID'] ?? 0) % BLOCK_COUNT) * BLOCK_SIZE
// Start at a random offset, because concurrent test runs on the same machine share the blocks.
let next = randomInt(BLOCK_SIZE)

/** Returns `count` unused loopback ports. */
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
