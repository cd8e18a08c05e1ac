// Runs the queries of dashboard panels on given series, with promtool.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { promtool } from '../../support/prometheus-tools.js'
import { has } from '../../../../../test/support/facilities.js'
import { dashboards } from './files.js'

/** The values of each series, one per minute, in promtool's notation. */
type Series = Readonly<Record<string, string>>

/** Checks the result of a panel of the cluster dashboard in the fourth minute. `expected` has a value per label set. */
function expectPanel(title: string, series: Series, expected: Readonly<Record<string, number>>): void {
  const query = dashboards.get('raft-cluster')!.panels.find((panel) => panel.title === title)!.targets[0]!.expr
  const test = {
    interval: '1m',
    input_series: Object.entries(series).map(([name, values]) => ({
      series: name.replace('{', '{job="atlas",'),
      values,
    })),
    promql_expr_test: [
      {
        expr: query.replaceAll('$job', 'atlas'),
        eval_time: '3m',
        exp_samples: Object.entries(expected).map(([labels, value]) => ({ labels, value })),
      },
    ],
  }
  const directory = mkdtempSync(join(tmpdir(), 'panel-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const file = join(directory, 'test.yml')
  writeFileSync(file, JSON.stringify({ tests: [test] }))
  expect(promtool(['test', 'rules', file])).toEqual({ status: 0, said: expect.stringContaining('SUCCESS') })
}

describe.runIf(has('prometheus'))('the cluster dashboard', () => {
  it('"Same state" shows the result of the leader, and nothing while there is no leader to compare states', () => {
    const follower = { 'raft_state{node="a"}': '0x3', 'raft_diverged{node="a"}': '0x3' }
    expectPanel('Same state', follower, {})
    const leader = { 'raft_state{node="b"}': '2x3', 'raft_diverged{node="b"}': '1x3' }
    expectPanel('Same state', { ...follower, ...leader }, { '{}': 1 })
  })

  it('"Same state" shows a member that has stopped for a divergence, also without a leader', () => {
    expectPanel('Same state', { 'raft_state{node="a"}': '-1x3', 'raft_diverged{node="a"}': '1x3' }, { '{}': 1 })
  })

  it('"Roles" identifies a series by its node alone, so a learner that gets a vote keeps its row', () => {
    const series = {
      'raft_state{node="a"}': '0x3',
      'raft_voter{node="a"}': '0x3',
      'raft_state{node="b"}': '0x3',
      'raft_voter{node="b"}': '0 0 1 1',
    }
    expectPanel('Roles', series, { '{node="a"}': 3, '{node="b"}': 0 })
  })

  it('"Time since last contact" has a value that Grafana can draw for a dead former leader, which the new leader has never heard', () => {
    const series = {
      'raft_peer_last_contact_seconds{node="b",peer="a"}': '_ _ Inf Inf',
      'raft_peer_last_contact_seconds{node="b",peer="c"}': '_ _ 0.5 0.5',
    }
    expectPanel('Time since last contact with the leader', series, {
      '{job="atlas",node="b",peer="a"}': 60,
      '{job="atlas",node="b",peer="c"}': 0.5,
    })
  })
})
