// A promise is truthy, so an asynchronous condition would end a wait immediately, whatever its answer.
import { createStateMachine } from 'helios-raft'
import { expect, it } from 'vitest'
import { createRestarts } from '../replicated/restarts.js'

it.each([
  ['resolves with false', async () => false],
  ['rejects', () => Promise.reject(new Error('no answer'))],
])('waitFor refuses a condition whose promise %s', async (_, condition) => {
  const node = await createRestarts().start(createStateMachine({ initialState: {}, apply() {} }))
  await expect(node.waitFor(condition as never)).rejects.toMatchObject({
    code: 'RAFT_INVALID_OPTION',
    message: expect.stringContaining('make it synchronous'),
  })
})
