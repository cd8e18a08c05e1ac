// Visits every state of a small cluster, first with the correct Raft rules and then with a deliberately injected bug.
import { modelCheck } from 'helios-raft/testing'

const bounds = { voters: 3, maxTerm: 1, maxEntries: 1, crashes: 1 }
const { complete, violation } = modelCheck(bounds)
console.log(complete, violation) // true null
console.log(modelCheck({ ...bounds, bug: 'answers-leave-first' }).violation.invariant) // election safety
