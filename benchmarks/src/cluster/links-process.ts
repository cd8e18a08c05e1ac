// The process that delays the links of one cluster, so that a busy member can't make them late. It prints the addresses
// of its relays, takes new round trips from each line of JSON on stdin, and exits when stdin ends.
import { createInterface } from 'node:readline'
import { DelayedLinks, type LinkedMember, type RoundTripMatrix } from './delayed-links.js'

const links = new DelayedLinks()
const addresses: string[] = []
for (const member of JSON.parse(process.argv[2] ?? '') as LinkedMember[]) addresses.push(await links.add(member))

console.log(JSON.stringify(addresses))
for await (const line of createInterface({ input: process.stdin })) {
  links.roundTripsMs = JSON.parse(line) as RoundTripMatrix
  console.log('null')
}
process.exit(0)
