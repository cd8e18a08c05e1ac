// Fills Atlas KV's state machine to its default limit with small keys that expire, which take the most heap for their
// size. Then it restores a snapshot beside them, as a follower does, and prints whether both states are equal.
import { ChangeHistory } from '../../dist/http/change-history.js'
import { limitsOfProcess } from '../../dist/node/data-capacity.js'
import { KvStateMachine } from '../../dist/state-machine/kv-state-machine.js'

const machine = new KvStateMachine()
machine.follow(new ChangeHistory())
const { heapBytes } = limitsOfProcess(null)
const value = Buffer.from('0123456789')
let index = 0
while (machine.state.heapBytes < heapBytes) {
  index += 1
  const expiry = { inMs: 86_400_000 + index }
  const command = { type: 'set', key: `user:${index}`, value, condition: 'always', expiry, returnPrevious: false }
  machine.apply(command, { index, timestamp: 1_800_000_000_000, version: machine.version })
}
const digest = machine.digest()
const chunks = machine.snapshot({ signal: new AbortController().signal })
await machine.restore(chunks, { configuration: {}, lastIncludedIndex: index })
console.log(machine.digest() === digest)
