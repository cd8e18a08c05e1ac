// The status page's history stays bounded however long a node runs, and is enough for its charts and event list.
import { expect, test } from 'vitest'
import { StatusPoller } from '../../../src/status-page/status-poller.js'
import { Series, SECONDS } from '../../../src/status-page/series.js'
import { Timeline } from '../../../src/status-page/timeline.js'

test("the time series behind the status page's charts returns one value for each recent second, excluding the current second", () => {
  const series = new Series()
  series.add(10_000, 2)
  series.add(10_900, 3)
  series.add(12_000, 7)
  series.add(13_000, 100)
  expect(series.last(13_500).slice(-4)).toEqual([null, 5, null, 7])
  expect(series.last(13_500)).toHaveLength(SECONDS - 1)
  expect(series.last(14_000).at(-1)).toBe(100)
  expect(series.last(13_000 + SECONDS * 1_000).every((value) => value === null)).toBe(true)
  series.set(1e9, 4)
  expect(series.last(1e9 + 1_000).filter((value) => value !== null)).toEqual([4])
})

test("the status page's event list is sorted by time, merges repeated events, and drops the oldest events when full", () => {
  const timeline = new Timeline()
  const add = (atMs: number, text: string, topic: string | null = null): void =>
    timeline.add({ atMs, kind: 'election', text, topic })
  add(10, 'one')
  for (const at of [20, 30, 40]) add(at, `election ${at}`, 'election')
  add(15, 'noticed late')
  expect(timeline.events.map(({ text, times }) => [text, times])).toEqual([
    ['election 40', 3],
    ['noticed late', 1],
    ['one', 1],
  ])
  for (let at = 100; at < 1_000; at += 1) add(at, String(at))
  expect(timeline.events).toHaveLength(40)
  expect(timeline.events[0]?.text).toBe('999')
})

test('StatusPoller stops polling while hundreds of earlier requests are still pending', async () => {
  let calls = 0
  const others = (): readonly unknown[] => {
    calls += 1
    return Array.from({ length: 100 }, () => new Promise(() => undefined))
  }
  const inquiry = new StatusPoller(others, 1)
  const problems: unknown[] = []
  for (let i = 0; i < 5; i += 1) problems.push((await inquiry.ask([])).problem)
  expect(calls).toBe(3)
  expect(problems.slice(2)).toEqual([null, ...Array(2).fill(expect.stringMatching(/^300 earlier requests/))])
})
