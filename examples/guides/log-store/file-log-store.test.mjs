// Runs the conformance suite on the store: `node --test file-log-store.test.mjs`.
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { testLogStore } from 'helios-raft/testing'
import { FileLogStore } from './file-log-store.mjs'

testLogStore(() => {
  let directory
  const store = () => new FileLogStore(join(directory, 'log.json'))
  return {
    async create() {
      directory = await mkdtemp(join(tmpdir(), 'log-store-'))
      return store()
    },
    reopen: async () => store(),
    destroy: async () => directory && (await rm(directory, { recursive: true })),
  }
}, test)
