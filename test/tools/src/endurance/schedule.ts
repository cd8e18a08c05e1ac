// Draws what happens in a round. Every round has each kind of step, so that early and late rounds are comparable.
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
      readonly type: 'iterator' | 'backup' | 'replacement' | 'slow link' | 'large writes' | 'killed writer'
      readonly member: MemberId
      readonly leader: MemberId
    }

export function drawRound(random: SimulationRandom): Step[] {
  const anyBut = (id: MemberId): MemberId => random.pick(MEMBER_IDS.filter((other) => other !== id))
  const reboot = (role: 'leader' | 'follower', signal: Reboot['signal'], load: Reboot['load']): Reboot => {
    const member = anyBut('a')
    return { type: 'reboot', member, leader: role === 'leader' ? member : anyBut(member), signal, load }
  }
  const [one, other] = random.chance(0.5) ? (['SIGTERM', 'SIGKILL'] as const) : (['SIGKILL', 'SIGTERM'] as const)
  const slowMember = random.pick(MEMBER_IDS)
  // Member `a` serves every iterator, backup and snapshot, because only its process lives long enough to show a leak.
  const rest = random.shuffle<Step>([
    reboot('follower', other, 'steady'),
    reboot('leader', one, 'steady'),
    reboot('leader', other, 'peak'),
    { type: 'iterator', member: 'a', leader: random.pick(MEMBER_IDS) },
    { type: 'backup', member: 'a', leader: random.pick(MEMBER_IDS) },
    { type: 'replacement', member: 'c', leader: 'a' },
    { type: 'slow link', member: slowMember, leader: anyBut(slowMember) },
    { type: 'large writes', member: 'a', leader: random.pick(MEMBER_IDS) },
    { type: 'killed writer', member: anyBut('a'), leader: random.pick(MEMBER_IDS) },
  ])
  // A quick and demanding step comes first, so that a run that will fail it fails early.
  return [reboot('follower', one, 'peak'), ...rest]
}

export function describeStep(step: Step): string {
  const subject = `${step.type}, ${step.member === step.leader ? 'leader' : 'follower'} ${step.member}`
  return step.type === 'reboot' ? `${subject}, ${step.signal}, ${step.load} load` : subject
}
