// The Raft node's advice on disk space, in the terms of Atlas KV.
import { expect, it } from 'vitest'
import { sizeOf } from '../../src/config/values.js'
import { toAtlasDiskAdvice } from '../../src/log/disk-advice.js'

it('advice to lower the reserve names the flag, with a size that the flag accepts as one word', () => {
  const advice = toAtlasDiskAdvice('free up 190.0 MiB, or lower limits.diskReserveBytes to 192.5 MiB, the lowest')
  expect(advice).toBe('free up 190.0 MiB, or lower --disk-reserve to 192.5mb, the lowest')
  expect(sizeOf('192.5mb', '--disk-reserve')).toBe(192.5 * 2 ** 20)
})

it("advice about other voters' disks points to their logs instead of the library's status", () => {
  const advice = toAtlasDiskAdvice('follow the advice in status().diskSpace of each voter')
  expect(advice).toBe('follow the advice in the log of each voter')
})
