// Prints the path of the Node.js on which `.ci/run` simulates, and installs it if necessary. Simulations take about a
// quarter less time on Node.js 24 than on 20, and a seed gives the same run on both.
import { binaryOf } from '../compat/runtimes/binaries.mjs'
import { RUNTIMES } from '../compat/runtimes/list.mjs'

console.log(await binaryOf(RUNTIMES.find(({ name, version }) => name === 'Node.js' && version.startsWith('24.'))))
