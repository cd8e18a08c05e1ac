// Repeated errors must not flood the log.
import { expect, it } from 'vitest'
import { unexpectedErrors } from '../../src/log/unexpected-errors.js'

it('at most ten unexpected errors are logged per ten seconds, and the next log line says how many were suppressed', () => {
  const lines: object[] = []
  let clock = 0
  const report = unexpectedErrors({ error: (fields) => void lines.push(fields) }, () => clock)
  for (let error = 0; error < 1_000; error++) report(error)
  expect(lines).toEqual(Array.from({ length: 10 }, (_, error) => ({ error })))
  clock = 10_000
  report('later')
  report('again')
  expect(lines.slice(10)).toEqual([{ error: 'later', leftOut: 990 }, { error: 'again' }])
})
