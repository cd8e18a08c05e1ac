// The wording for members whose states differ, shared by the log, the status and `diagnose`.
import type { Divergence } from '../digests/divergence.js'

export function divergenceText({ index, agreedIndex, groups, fields }: Divergence): string {
  const where = fields ? ` in '${fields.join("', '")}'` : ''
  const agreed = agreedIndex === 0 ? '' : `, and agreed at index ${agreedIndex}`
  const members = groups.map((group) => group.join(', ')).join(' | ')
  return `The states of members differ${where} at index ${index}${agreed}: ${members}. The members run different code, or the state machine is not deterministic.`
}
