// Opens and commits a LevelState of the built package without a Raft node, for tests that run in a child process.
import { LevelState, ReplicatedLevel } from 'helios-raft/abstract-level'

export async function openBare(folder, { State = LevelState, ...options } = {}) {
  const state = new State(options)
  const reports = []
  let index = Date.now()
  const apply = async (command) => state.apply(command, { index: ++index, term: 1, timestamp: 0 })
  const commit = () => state.disk.commit({ index: ++index, receipt: Uint8Array.of(1), keepAfter: index - 1 })
  await state.disk.open({ folder, reportCorruption: (error) => reports.push(error) }).catch(async (error) => {
    await state.disk.close()
    throw error
  })
  const db = new ReplicatedLevel({ node: { async read() {} }, machine: state, propose: apply }, 'db', {
    consistency: 'local',
  })
  await db.open()
  return { state, db, apply, commit, reports }
}
