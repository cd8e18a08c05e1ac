// helios-certs: runs `helios-raft certs`, and prints how a program and Atlas KV use the certificates.
import { spawnSync } from 'node:child_process'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

interface Report {
  readonly directory: string
  readonly certificates: readonly { readonly name: string; readonly what: string; readonly until: string }[]
}

const PROGRAM = fileURLToPath(new URL('../../../dist/cli/cli-main.js', import.meta.url))

const args = process.argv.slice(2)
const { status, stdout, stderr, error } = spawnSync(process.execPath, [PROGRAM, 'certs', '--json', ...args], {
  encoding: 'utf8',
})
if (error !== undefined) throw error
const renamed = (text: string): string => text.replace('helios-raft certs', 'helios-certs')
const isReport = stdout.startsWith('{') && !args.includes('--json')
process.stdout.write(isReport ? report(JSON.parse(stdout) as Report) : renamed(stdout))
process.stderr.write(renamed(stderr))
process.exitCode = status ?? 1

function report({ directory, certificates: made }: Report): string {
  const width = Math.max(...made.map(({ name }) => name.length))
  const lines = made.map(
    ({ name, what, until }) => `  ${name.padEnd(width)}  ${what.padEnd(7)}  valid until ${until.slice(0, 10)}`,
  )
  const nodes = made.map(({ name }) => name).filter((name) => name !== 'ca')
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
