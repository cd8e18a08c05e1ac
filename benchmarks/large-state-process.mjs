// A process of `npm run bench -- large-state`. It runs on the store of the guide's example, so that the figures are those
// of the code that users copy. The programs in benchmarks/src import nothing from outside that folder.
import { LevelStore } from '../examples/state-on-disk/dist/level-store.js'
import { serveLargeState } from './dist/cluster/large-state-node.js'

serveLargeState(new LevelStore())
