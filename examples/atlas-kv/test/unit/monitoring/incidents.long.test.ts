// Which alerts an incident fires. Library nodes go through it on virtual time, and promtool evaluates the rules over
// the metrics that they really exported. The job is not Atlas KV's, because the rules have to fit any program.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { prometheusInstrumentation } from 'helios-raft/prometheus'
import { Registry } from 'prom-client'
import { describe, expect, it } from 'vitest'
import { has } from '../../../../../test/support/facilities.js'
import { SupervisedCluster } from '../../../../../test/support/supervised-cluster.js'
import { tempDirectory } from '../../../../../test/support/temp-directory.js'
import { promtool } from '../../support/prometheus-tools.js'
import { MONITORING, rules } from './files.js'

const SCRAPE_SECONDS = 5

class ScrapedCluster {
  readonly #register = new Registry()
  readonly cluster = new SupervisedCluster(undefined, () => ({
    instrumentation: [prometheusInstrumentation({ register: this.#register })],
  }))
  /** The node that doesn't answer scrapes; null if all do. */
  frozen: string | null = null
  readonly #scrapes: Map<string, string>[] = []

  async run(seconds: number): Promise<void> {
    for (let passed = 0; passed < seconds; passed += SCRAPE_SECONDS) {
      await this.cluster.pass(SCRAPE_SECONDS * 1_000)
      const samples = [...(await this.#register.metrics()).matchAll(/^(\w+)\{(.*)\} (\S+)$/gm)]
      const answered = samples.filter(([line]) => !line.includes(`node="${this.frozen}"`))
      this.#scrapes.push(new Map(answered.map(([, name, labels, value]) => [`${name}{job="shop",${labels}}`, value!])))
    }
  }

  /** Returns a promtool test which expects that exactly these alerts have fired at some time. */
  testFor(alerts: readonly string[]): object {
    const names = new Set(this.#scrapes.flatMap((scrape) => [...scrape.keys()]))
    const valuesOf = (series: string): string => this.#scrapes.map((scrape) => scrape.get(series) ?? 'stale').join(' ')
    return {
      interval: `${SCRAPE_SECONDS}s`,
      input_series: [...names].map((series) => ({ series, values: valuesOf(series) })),
      promql_expr_test: [
        {
          expr: 'group by (alertname) (last_over_time(ALERTS{alertstate="firing"}[1h]))',
          eval_time: `${(this.#scrapes.length - 1) * SCRAPE_SECONDS}s`,
          exp_samples: alerts.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
        },
      ],
    }
  }
}

type Incident = readonly [name: string, alerts: readonly string[], cause: (scraped: ScrapedCluster) => Promise<void>]

async function restartEmpty({ cluster }: ScrapedCluster, ...ids: string[]): Promise<void> {
  await cluster.wipe(...ids)
  for (const id of ids) await cluster.start(id)
}

const INCIDENTS: readonly Incident[] = [
  ['a killed follower', ['RaftVoterMissing'], ({ cluster }) => cluster.kill('c')],
  [
    'a frozen leader',
    ['RaftVoterMissing'],
    async (scraped) => {
      scraped.frozen = scraped.cluster.leader.id
      scraped.cluster.network.partition(['a', 'b', 'c'].filter((id) => id !== scraped.frozen))
    },
  ],
  ['a wiped disk', ['RaftPeerRefused', 'RaftVoterMissing'], (scraped) => restartEmpty(scraped, 'c')],
  ['a wiped majority', ['RaftNoLeader'], (scraped) => restartEmpty(scraped, 'b', 'c')],
  [
    'the loss of all processes',
    ['RaftAllNodesDown'],
    async ({ cluster }) => {
      for (const id of ['a', 'b', 'c']) await cluster.kill(id)
    },
  ],
  [
    'three clean rolling restarts, each node restarted while it leads',
    [],
    async (scraped) => {
      const { cluster } = scraped
      for (const id of 'abcabcabc') {
        if (cluster.leader.id !== id) await cluster.clock.settle(cluster.leader.transferLeadership(id))
        await scraped.run(5)
        await cluster.stop(id)
        await scraped.run(5)
        await cluster.start(id)
        await scraped.run(10)
      }
    },
  ],
  [
    'a leader that is cut off six times',
    ['RaftRepeatedElections'],
    async (scraped) => {
      const { cluster } = scraped
      for (let round = 0; round < 6; round++) {
        cluster.network.partition(['a', 'b', 'c'].filter((id) => id !== cluster.leader.id))
        await scraped.run(5)
        cluster.network.heal()
        await scraped.run(10)
      }
    },
  ],
]

describe.runIf(has('prometheus'))('alerts during incidents', () => {
  it.each(INCIDENTS)('the alerts for %s are exactly %j', { timeout: 180_000 }, async (_, alerts, cause) => {
    const scraped = new ScrapedCluster()
    await scraped.cluster.create()
    await scraped.run(15)
    await cause(scraped)
    await scraped.run(150)
    const file = join(tempDirectory(), 'incident.yml')
    const tests = [scraped.testFor(alerts)]
    const interval = `${SCRAPE_SECONDS}s`
    writeFileSync(
      file,
      JSON.stringify({ rule_files: [`${MONITORING}alerts.yml`], evaluation_interval: interval, tests }),
    )
    expect(promtool(['test', 'rules', file])).toEqual({ status: 0, said: expect.stringContaining('SUCCESS') })
  })
})

it("the library's alerts name Atlas KV's commands and flags only as such, and no function in place of a command", () => {
  const misfits = rules.filter(({ alert, annotations }) => {
    const text = Object.values(annotations)
      .join(' ')
      .replaceAll(/\(Atlas KV: [^)]*\)/g, '')
    return alert.startsWith('Raft') && /atlas|--\w|diagnose/i.test(text)
  })
  expect(misfits.map(({ alert }) => alert)).toEqual([])
})
