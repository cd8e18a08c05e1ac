// helios-certs: creates the certificates for a cluster with one command.
import { join } from 'node:path'
import { AUTHORITY, fillDirectory, type CertificateResult, type CertificateRequest, UsageError } from './directory.js'
import { HELP, resolveOptions } from './options.js'

try {
  const order = resolveOptions(process.argv.slice(2))
  process.stdout.write(order === 'help' ? HELP : report(order, await fillDirectory(order)))
} catch (error) {
  process.stderr.write(`helios-certs: ${error instanceof Error ? error.message : error}\n`)
  process.exitCode = error instanceof UsageError ? 2 : 1
}

function report({ directory }: CertificateRequest, made: readonly CertificateResult[]): string {
  const width = Math.max(...made.map(({ name }) => name.length))
  const lines = made.map(
    ({ name, what, until }) =>
      `  ${name.padEnd(width)}  ${what.padEnd(7)}  valid until ${until.toISOString().slice(0, 10)}`,
  )
  const nodes = made.map(({ name }) => name).filter((name) => name !== AUTHORITY)
  const file = (name: string) => join(directory, name)
  const starts = nodes.map(
    (node) =>
      `  npx helios-atlasd --raft-node-id ${node} --tls-cert ${file(`${node}.crt`)} --tls-key ${file(`${node}.key`)} --tls-ca ${file('ca.crt')}`,
  )
  const [first = ''] = nodes
  return `${directory}
${lines.join('\n')}

Each node needs ca.crt and its own two files. ${file('ca.key')} must stay off the nodes: anyone who has it can create members.

In a program:
  new TcpTransport({ tls: { cert: { file: '${file(`${first}.crt`)}' }, key: { file: '${file(`${first}.key`)}' }, ca: { file: '${file('ca.crt')}' } } })
Atlas KV, in addition to its other flags:
${starts.join('\n')}
`
}
