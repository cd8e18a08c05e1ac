// Draws what happens in a round. Every round has each kind of step, so that early and late parts of a run are comparable.
import type { SimulationRandom } from '../../../../dist/testing/base/prng.js'
import { MEMBER_IDS, type MemberId } from './cluster.js'

export interface Reboot {
  readonly type: 'reboot'
  readonly member: MemberId
  /** The leader when the step begins. It may be the member itself. */
  readonly leader: MemberId
  readonly signal: 'SIGTERM' | 'SIGKILL'
  readonly load: 'steady' | 'peak'
}

export type Step =
  | Reboot
  | {
      readonly type: 'iterator' | 'backup' | 'replacement' | 'slow link'
      readonly member: MemberId
      readonly leader: MemberId
    }

export function drawRound(random: SimulationRandom): Step[] {
  const anyBut = (id: MemberId): MemberId => random.pick(MEMBER_IDS.filter((other) => other !== id))
  const reboots = [true, false].flatMap((isLeader) => {
    const signals = random.shuffle(['SIGTERM', 'SIGKILL'] as const)
    return signals.map((signal, at): Step => {
      const member = anyBut('a')
      const leader = isLeader ? member : anyBut(member)
      return { type: 'reboot', member, leader, signal, load: at === 0 ? 'peak' : 'steady' }
    })
  })
  const slowMember = random.pick(MEMBER_IDS)
  return random.shuffle<Step>([
    ...reboots,
    { type: 'iterator', member: random.pick(MEMBER_IDS), leader: random.pick(MEMBER_IDS) },
    { type: 'backup', member: random.pick(MEMBER_IDS), leader: random.pick(MEMBER_IDS) },
    { type: 'replacement', member: 'c', leader: anyBut('c') },
    { type: 'slow link', member: slowMember, leader: anyBut(slowMember) },
  ])
}

export function describeStep(step: Step): string {
  const subject = `${step.type}, ${step.member === step.leader ? 'leader' : 'follower'} ${step.member}`
  return step.type === 'reboot' ? `${subject}, ${step.signal}, ${step.load} load` : subject
}
