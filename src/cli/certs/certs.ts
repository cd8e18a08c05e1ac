// `helios-raft certs`: creates or renews the certificates of a cluster, and reports how to use them.
import { join } from 'node:path'
import { EXIT } from '../command.js'
import type { Terminal } from '../terminal.js'
import { AUTHORITY, type CertificateResult, fillDirectory } from './directory.js'
import { resolveOptions } from './options.js'

export { HELP } from './options.js'

export async function run(args: readonly string[], terminal: Terminal): Promise<number> {
  const { json, ...request } = resolveOptions(args)
  const { directory } = request
  const certificates = await fillDirectory(request, (text) => terminal.warn(text))
  await (json ? terminal.printJson([{ directory, certificates }]) : terminal.print(reportOf(directory, certificates)))
  return EXIT.ok
}

function reportOf(directory: string, made: readonly CertificateResult[]): readonly string[] {
  const width = Math.max(...made.map(({ name }) => name.length))
  const lines = made.map(
    ({ name, what, until }) =>
      `  ${name.padEnd(width)}  ${what.padEnd(7)}  valid until ${until.toISOString().slice(0, 10)}`,
  )
  const first = made.find(({ name }) => name !== AUTHORITY)?.name
  const file = (name: string): string => join(directory, name)
  return [
    directory,
    ...lines,
    '',
    `Each node needs ca.crt and its own two files. ${file('ca.key')} must stay off the nodes: anyone who has it can create members.`,
    '',
    'In a program (openCluster takes the same option):',
    `  new TcpTransport({ tls: { cert: { file: '${file(`${first}.crt`)}' }, key: { file: '${file(`${first}.key`)}' }, ca: { file: '${file('ca.crt')}' } } })`,
  ]
}
