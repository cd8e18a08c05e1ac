// The process of the baseline server. It prints its port, and exits when its parent does.
import { type AddressInfo, createServer } from 'node:net'
import { answerOk } from './bare-answers.js'

const server = createServer({ noDelay: true }, answerOk)
server.listen(0, '127.0.0.1', () => console.log((server.address() as AddressInfo).port))
process.stdin.on('end', () => process.exit(0)).resume()
