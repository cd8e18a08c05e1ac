// Transactions as a Lua script. The checkers treat a script as a transaction: it checks its conditions and runs its
// steps atomically.
import { createHash } from 'node:crypto'
import type { TransactionInput } from '../checker/operations.js'
import { argsOf, type Command } from './commands.js'

type Evaluation = NonNullable<TransactionInput['script']>

/** The script returns nil and changes nothing if a key doesn't have the expected value. */
const SCRIPT = `
local request = cjson.decode(ARGV[1])
for key, expected in pairs(request.expects) do
  if (redis.call('GET', key) or cjson.null) ~= expected then return false end
end
local replies = {}
for at, step in ipairs(request.steps) do replies[at] = redis.call(unpack(step)) end
return replies`
const SHA = createHash('sha1').update(SCRIPT).digest('hex')

export function scriptCommand(script: Evaluation, transaction: TransactionInput): Command {
  const { expects, steps } = transaction
  const keys = [...new Set([...Object.keys(expects), ...steps.map(({ key }) => key)])]
  const request = JSON.stringify({ expects, steps: steps.map(argsOf) })
  return {
    args: [script, script === 'EVALSHA' ? SHA : SCRIPT, String(keys.length), ...keys, request],
    input: { ...transaction, script },
  }
}
