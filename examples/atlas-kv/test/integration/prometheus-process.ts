// A Prometheus server for tests. It listens on a free local port and scrapes only the nodes of a test cluster.
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { tempDirectory } from '../../../../test/support/temp-directory.js'
import { freePorts, poll, type SecuritySettings } from './atlas-process.js'

interface Series {
  readonly metric: Readonly<Record<string, string>>
  readonly value: readonly [at: number, value: string]
}

export class Prometheus {
  readonly #child: ChildProcess
  readonly #url: string

  private constructor(child: ChildProcess, url: string) {
    this.#child = child
    this.#url = url
  }

  /**
   * Starts Prometheus with a scrape interval of one second.
   * @param ports - the nodes' HTTP ports
   */
  static async start(ports: readonly number[], security: SecuritySettings, rules: string): Promise<Prometheus> {
    const directory = tempDirectory()
    const config = {
      global: { scrape_interval: '1s', evaluation_interval: '1s' },
      rule_files: [rules],
      scrape_configs: [
        {
          job_name: 'atlas',
          static_configs: [{ targets: ports.map((port) => `127.0.0.1:${port}`) }],
          scheme: 'https',
          tls_config: { ca_file: join(security.directory, 'ca.crt') },
          basic_auth: { username: 'default', password: security.password },
        },
      ],
    }
    writeFileSync(join(directory, 'prometheus.yml'), stringify(config))
    const [port = 0] = await freePorts(1)
    const flags = {
      'config.file': join(directory, 'prometheus.yml'),
      'storage.tsdb.path': join(directory, 'data'),
      'web.listen-address': `127.0.0.1:${port}`,
      'log.level': 'error',
    }
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
    const prometheus = new Prometheus(spawn('prometheus', args, { stdio: 'inherit' }), `http://127.0.0.1:${port}`)
    await poll(async () => (await fetch(`${prometheus.#url}/-/ready`)).ok)
    return prometheus
  }

  /** Evaluates a PromQL expression as an instant query. */
  async query(expression: string): Promise<readonly Series[]> {
    const answer = await fetch(`${this.#url}/api/v1/query`, {
      method: 'POST',
      body: new URLSearchParams({ query: expression }),
    })
    const { status, error, data } = (await answer.json()) as {
      readonly status: string
      readonly error?: string
      readonly data: { readonly result: readonly Series[] }
    }
    if (status !== 'success') throw new Error(`${expression}: ${error}`)
    return data.result
  }

  async stop(): Promise<void> {
    const exit = this.#child.exitCode === null ? once(this.#child, 'exit') : null
    this.#child.kill('SIGKILL')
    await exit
  }
}
