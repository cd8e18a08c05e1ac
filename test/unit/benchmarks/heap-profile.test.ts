// Attribution of the objects in a heap profile to the library's components.
import { describe, expect, it } from 'vitest'
import { type HeapNode, heapSummary } from '../../../benchmarks/src/measure/heap-profile.js'

const made = (id: number, selfSize: number, url: string, children: readonly HeapNode[] = []): HeapNode => ({
  id,
  selfSize,
  callFrame: { functionName: 'make', url, lineNumber: 0 },
  children,
})

describe('heapSummary', () => {
  it('heapSummary attributes allocations in Node built-ins to the calling component', () => {
    const node = made(2, 10, 'file:///x/dist/node/calls/pending-call.js', [made(3, 50, 'node:events')])
    const load = made(4, 40, 'file:///x/benchmarks/dist/cluster/host.js')
    expect(heapSummary(made(1, 0, '', [node, load]))).toBe(
      'of the retained objects, node driver 60 %, load generator and state machine 40 %',
    )
  })
})
