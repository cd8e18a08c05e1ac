// Tests how waits on a long-lived AbortSignal settle, and that they leave nothing attached to the signal (H61).
import { getEventListeners } from 'node:events'
import { describe, expect, it } from 'vitest'
import { unlessAborted } from '../../../src/base/abort-watch.js'
import { withAnySignal } from '../../../src/base/any-signal.js'
import { LiveBuffers } from '../../support/live-buffers.js'

const never = (): Promise<never> => new Promise(() => undefined)
const listenersOf = ({ signal }: AbortController): number => getEventListeners(signal, 'abort').length

describe('unlessAborted', () => {
  it("unlessAborted settles like its promise if the signal isn't aborted, and removes its listener", async () => {
    const stop = new AbortController()
    expect(await unlessAborted(Promise.resolve(1), stop.signal)).toBe(1)
    await expect(unlessAborted(Promise.reject(new Error('failed')), stop.signal)).rejects.toThrow('failed')
    expect(listenersOf(stop)).toBe(0)
  })

  it("unlessAborted rejects with the signal's reason if the signal is aborted before or during the wait", async () => {
    const stop = new AbortController()
    const during = unlessAborted(never(), stop.signal)
    stop.abort('stopped')
    await expect(during).rejects.toBe('stopped')
    await expect(unlessAborted(Promise.reject(new Error('too late')), stop.signal)).rejects.toBe('stopped')
  })

  it('unlessAborted lets the result of a finished wait be garbage collected while the signal lives on', {
    tags: 'slow',
  }, async () => {
    const stop = new AbortController()
    const live = new LiveBuffers()
    const wait = async () => void (await unlessAborted(Promise.resolve(live.track(new Uint8Array(100))), stop.signal))
    for (let count = 0; count < 20; count++) await wait()
    expect([await live.bytes(), stop.signal.aborted]).toEqual([0, false])
  })
})

describe('withAnySignal', () => {
  it('withAnySignal aborts with the reason of the first aborted signal, even if that was aborted before the call', async () => {
    const one = new AbortController()
    const other = new AbortController()
    const work = () => withAnySignal([one.signal, undefined, other.signal], (signal) => unlessAborted(never(), signal))
    const during = work()
    other.abort('other')
    await expect(during).rejects.toBe('other')
    await expect(work()).rejects.toBe('other')
  })

  it('withAnySignal removes its listeners from the signals when the work succeeds or fails', async () => {
    const stop = new AbortController()
    expect(await withAnySignal([stop.signal], async () => listenersOf(stop))).toBe(1)
    await expect(withAnySignal([stop.signal], () => Promise.reject(new Error('failed')))).rejects.toThrow('failed')
    expect(listenersOf(stop)).toBe(0)
  })
})
