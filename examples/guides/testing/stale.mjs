// Gives the linearizability checker a history with a stale read.
import { checkLinearizability, models } from 'helios-raft/testing'

const call = (client, input, [invokedMs, returnedMs], output) => ({
  client,
  input,
  invokedMs,
  returnedMs,
  outcome: 'ok',
  output,
})
const { verdict, failure } = checkLinearizability(models.kv(), [
  call(1, { op: 'set', key: 'k', value: 'a' }, [0, 4], true),
  call(1, { op: 'set', key: 'k', value: 'b' }, [10, 14], true),
  call(2, { op: 'get', key: 'k' }, [20, 21], 'a'),
])
console.log(verdict) // illegal
console.log(failure.text)
