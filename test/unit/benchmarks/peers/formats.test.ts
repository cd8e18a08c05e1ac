// Parsers for the output of external programs.
import { describe, expect, it } from 'vitest'
import { directModules } from '../../../../benchmarks/src/peers/go-programs.js'
import { parseIo, parseStat, readUsage, usagePerOperation } from '../../../../benchmarks/src/measure/processes.js'
import { parseCount } from '../../../../benchmarks/src/measure/system-calls.js'
import { parseCsv } from '../../../../benchmarks/src/peers/redis-benchmark.js'

describe('redis-benchmark output', () => {
  const names = '"test","rps","avg_latency_ms","min_latency_ms","p50_latency_ms","p95_latency_ms","p99_latency_ms"'

  it("the parser for redis-benchmark's CSV output returns the requests per second, and converts the latencies to µs", () => {
    const measured = parseCsv(`${names}\n"SET","68728.52","0.668","0.184","0.5","2.175","4.25"\n`)
    expect(measured).toEqual({ perSecond: 68_728.52, p50Us: 500, p99Us: 4_250, failed: 0, failure: null })
  })

  it('parseCsv throws if redis-benchmark printed no data row', () => {
    expect(() => parseCsv(`${names}\n`)).toThrow(/no figures/)
  })
})

describe('per-process kernel counters', () => {
  it('parseStat sums the CPU time of a process and its exited children, even if its name has parentheses', () => {
    const stat = '7 (a) b (c) S 5 7 7 0 -1 4194304 100 0 0 0 11 22 33 44 20 0 1 0 300'
    expect(parseStat(stat)).toBe(110)
  })

  it('parseIo counts read and write system calls, not bytes', () => {
    expect(parseIo('rchar: 9\nwchar: 8\nsyscr: 20\nsyscw: 3\nread_bytes: 0\n')).toBe(23)
  })

  it('usagePerOperation computes the cost per operation, or null if a counter is unavailable', () => {
    const before = { cpuUs: 100, readsAndWrites: 5 }
    expect(usagePerOperation(10, before, { cpuUs: 300, readsAndWrites: 25 })).toEqual({ cpuUs: 20, readsAndWrites: 2 })
    expect(usagePerOperation(10, before, { cpuUs: null, readsAndWrites: null })).toEqual({
      cpuUs: null,
      readsAndWrites: null,
    })
  })

  it("the benchmark's CPU time and system call counters are null if one of the measured processes no longer exists", () => {
    expect(readUsage([process.pid, 2 ** 30])).toEqual({ cpuUs: null, readsAndWrites: null })
  })
})

describe('`perf` system call counts', () => {
  it('parseCount extracts the system call count and ignores other perf output', () => {
    expect(parseCount('Events disabled\n13055,,raw_syscalls:sys_enter,1,100.00,,\n')).toBe(13_055)
  })

  it('parseCount returns null if perf could not count system calls', () => {
    expect(parseCount('<not counted>,,raw_syscalls:sys_enter,0,0.00,,\n')).toBeNull()
    expect(parseCount('event syntax error: raw_syscalls:sys_enter\n')).toBeNull()
  })
})

describe('go.mod parsing', () => {
  it("the benchmark's go.mod parser lists direct dependencies and omits indirect dependencies", () => {
    const text = 'module x\n\nrequire (\n\tgithub.com/a/b/v2 v2.3.0\n\tgithub.com/c/d v0.4.1 // indirect\n)\n'
    expect(directModules(text)).toEqual(['a/b/v2 v2.3.0'])
  })
})
