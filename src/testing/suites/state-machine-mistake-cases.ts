// Cases of testStateMachine for ordinary JavaScript mistakes. They only warn, because every node makes such a mistake
// alike, or because correct code can show the same signs.
import { isDeepStrictEqual } from 'node:util'
import { ORIGIN, type Subtree } from '../../node/application/machine-tree.js'
import { isMap } from '../../base/values.js'
import { type Pair, print, Printed } from '../states/difference.js'
import { findLikelyMistakes } from '../states/likely-mistakes.js'
import { isAlike, partsOf } from '../states/own-state.js'
import { nameOfPart, partsByPath } from '../states/parts.js'
import { warnOnce } from '../states/warn-once.js'
import type { Replica } from './state-machine-replica.js'
import type { Fixture, StateMachineCase } from './state-machine-rule.js'

const CHECK = { contract: 'apply takes the commands as the codec decodes them, and changes the state in place' }

/** Limits `numRuns` where every object of the state is inspected, which is slow. */
const MAX_INSPECTED_RUNS = 20

export const MISTAKE_CASES: readonly StateMachineCase[] = [
  { name: 'a warning if a command has another effect once it is decoded', body: warnOfDecodedForm },
  { name: 'a warning if apply returns a new state and never changes the real one', body: warnOfReducer },
]

/** Warns of a class instance that exposes the state in a result, or that a restore changes. */
export async function warnOfLikelyMistakes(fixture: Fixture): Promise<void> {
  if ((await fixture.traits()).hasDisk) return
  // The logs reveal different fields, and one warning lists them all.
  const warnings: string[] = []
  await fixture.check({ ...CHECK, maxRuns: MAX_INSPECTED_RUNS }, fixture.longLog(), async (log) => {
    warnings.push(...(await findLikelyMistakes(await fixture.underTest(log))))
  })
  warnOnce(warnings)
}

async function warnOfDecodedForm(fixture: Fixture): Promise<void> {
  const warnings: string[] = []
  await fixture.check(CHECK, fixture.log(), async (log) => {
    if (warnings.length > 0) return
    const replica = await fixture.create()
    const twin = await fixture.create()
    let change: string | undefined
    for (const command of log) {
      const proposal = replica.propose(command)
      const decoded = proposal.decode?.()
      const original = proposal.original?.()
      if (!isPreserved(original, decoded)) change = `${print(original)} reaches apply as ${print(decoded)}`
      const result = await replica.applyProposal(proposal)
      const [outcome] = await Promise.allSettled([twin.applyProposal(proposal, original)])
      // If `apply` throws for the original form, it was written for the decoded one, which is no mistake.
      if (outcome.status === 'rejected') return
      if (!change) continue
      const [content] = await Promise.allSettled([contentOf(twin)])
      // The same holds if `snapshot` throws for a state that contains the original form.
      if (content.status === 'rejected') return
      if (isAlike(result, outcome.value) && isAlike(await contentOf(replica), content.value)) continue
      warnings.push(
        `the command ${change}, which gives another result or state: write apply for the decoded form, for example with Buffer.from(bytes)`,
      )
      return
    }
  })
  warnOnce(warnings)
}

/** Whether decoding kept everything that the command had. A codec that adds fields fills in defaults on purpose. */
function isPreserved(original: unknown, decoded: unknown): boolean {
  if (isDeepStrictEqual(original, decoded)) return true
  const fields = partsOf(original)
  const decodedFields = partsOf(decoded)
  if (fields === null || decodedFields === null || isMap(original) || isMap(decoded)) return false
  return [...fields].every(([key, value]) => decodedFields.has(key) && isPreserved(value, decodedFields.get(key)))
}

/** Avoids the snapshots of `createStateMachine`, which differ even if a `Buffer` or `undefined` is merely stored. */
function contentOf(replica: Replica): unknown {
  const parts = [...partsByPath(replica.instance.stateMachine).values()]
  return parts.every((part) => ORIGIN in part) ? parts.map(stateOf) : replica.state()
}

/** Warns of an `apply` that is written like a Redux reducer. */
async function warnOfReducer(fixture: Fixture): Promise<void> {
  for (const path of (await fixture.traits()).pathsInMemory) {
    const found = { mayChangeState: false, returnsNewState: false }
    await fixture.check(CHECK, fixture.longLog(), async (log) => {
      if (found.mayChangeState) return
      const replica = await fixture.create()
      const part = partsByPath(replica.instance.stateMachine).get(path)
      const initial = new Printed(stateOf(part))
      for (const command of log) {
        const result = partsOf(await replica.apply(command))
        const state = partsOf(stateOf(part))
        // A state that has changed, or that can't be inspected, rules out the warning.
        if (state === null || new Printed(stateOf(part)).text !== initial.text) {
          found.mayChangeState = true
          return
        }
        const isForThisPart = path === '' || path.split('/')[0] === partsOf(command)?.get('part')
        if (isForThisPart && result && looksLikeNewState(result, [...state])) found.returnsNewState = true
      }
    })
    if (found.returnsNewState && !found.mayChangeState) {
      warnOnce([
        `the apply of ${nameOfPart(path)} seems to return a new state, and never changed the real one: change \`state\` in place, because the returned value is only the command's result`,
      ])
    }
  }
}

/** Whether a result has all fields of the state, and another value in one. Any field counts if the state has none yet. */
function looksLikeNewState(result: ReadonlyMap<unknown, unknown>, fields: readonly Pair[]): boolean {
  if (fields.length === 0) return result.size > 0
  return fields.every(([key]) => result.has(key)) && fields.some(([key, value]) => !isAlike(result.get(key), value))
}

/** Returns the field `state`, without invoking a getter. With transactions, that property is one. */
function stateOf(part: unknown): unknown {
  return Object.getOwnPropertyDescriptor(part, 'state')?.value ?? (part as Subtree['given'])[ORIGIN]?.state
}
