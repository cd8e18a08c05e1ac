// Playing, stepping and rewinding a playground run, and branching from an earlier moment.
import { describe, expect, it } from 'vitest'
import { LiveRun } from '../../../playground/src/play/live-run.js'
import { Player } from '../../../playground/src/play/player.js'
import { sceneNamed } from '../../../playground/src/scenes/index.js'
import type { Scene } from '../../../playground/src/scenes/scene.js'
import type { Narration } from '../../../playground/src/story/moment.js'

const isMajor = ({ isMinor }: Narration): boolean => !isMinor

function playerOf(name: string, isRuleBroken = false): Player {
  const scene = sceneNamed(name) as Scene
  const player = new Player(new LiveRun({ scene, nodes: scene.nodes, seed: 1, isRuleBroken }), () => undefined)
  player.reducedMotion = true
  return player
}

const saidBy = ({ moment }: Player): string => moment.told.filter(isMajor).at(-1)?.text ?? ''

/** Steps until the latest major message matches `text`. */
function stepTo(player: Player, text: RegExp): void {
  for (let steps = 0; !text.test(saidBy(player)); steps++) {
    if (steps > 100) throw new Error(`never said: ${text}`)
    player.step(isMajor)
  }
}

describe('Player', () => {
  it("the playground's player steps forward from one major event to the next, and backward through the same events", () => {
    const player = playerOf('election')
    const said: string[] = []
    for (let steps = 0; steps < 8; steps++) {
      player.step(isMajor)
      said.push(saidBy(player))
    }
    expect(said[0]).toMatch(
      /^n\d has not heard from a leader for \d+ ms, and asks whether the others would elect it in term 1\.$/,
    )
    for (const text of said.toReversed().slice(1)) {
      player.back(isMajor)
      expect(saidBy(player)).toBe(text)
    }
  })

  it("the playground's player starts with all nodes running, and is back at time 0 after one step forward and one step back", () => {
    const player = playerOf('election')
    const down = (): number => [...player.moment.nodes.values()].filter(({ isUp }) => !isUp).length
    expect(down()).toBe(0)
    player.step(isMajor)
    player.back(isMajor)
    expect([player.atMs, down()]).toEqual([0, 0])
  })

  it("the playground's player shows the same node states at a given time, whether reached by single steps or by continuous playback", {
    tags: 'slow',
  }, () => {
    const stepped = playerOf('replication')
    const played = playerOf('replication')
    stepTo(stepped, /^Entry 2 \(“x=1”\) is committed/)
    played.play(true)
    while (played.atMs < stepped.atMs) played.advance(0.01)
    played.jump(stepped.atMs)
    expect(played.moment.nodes).toEqual(stepped.moment.nodes)
  })

  it("the playground's player pauses when a Raft invariant is violated, and playback can be resumed", () => {
    const player = playerOf('forgotten-vote', true)
    player.play(true)
    for (let frames = 0; player.isPlaying; frames++) {
      if (frames > 10_000) throw new Error('it never stops')
      player.advance(0.016)
    }
    expect(player.moment.broken?.check).toBe('election-safety')
    player.play(true)
    player.advance(0.1)
    expect(player.isPlaying).toBe(true)
  })

  it("the playground's player reports an invariant violation after it has occurred, but not when rewound to an earlier time", () => {
    const player = playerOf('forgotten-vote', true)
    player.run.extendTo(1_000)
    player.jump(1_000)
    expect(player.broken?.check).toBe('election-safety')
    player.jump(10)
    expect(player.broken).toBeNull()
  })

  it("the playground's player finishes animating a single step in about half a second", () => {
    const player = playerOf('election')
    player.reducedMotion = false
    player.step(isMajor)
    player.advance(0.1)
    expect(player.isMoving).toBe(true)
    const midway = player.atMs
    player.advance(0.5)
    expect(player.isMoving).toBe(false)
    expect(player.atMs).toBeGreaterThan(midway)
    expect(saidBy(player)).toMatch(/has not heard from a leader/)
  })
})

describe('Player.step', () => {
  it("the playground's player completes a step that covers too little simulated time to divide among frames", () => {
    const player = playerOf('election')
    player.step(isMajor)
    const { moment } = player
    player.jump(moment.atMs * (1 - Number.EPSILON))
    player.reducedMotion = false
    player.step(isMajor)
    for (let frames = 0; frames < 40; frames++) player.advance(0.016)
    expect(player.isMoving).toBe(false)
    expect(player.moment).toBe(moment)
  })
})

describe('LiveRun.upTo', () => {
  it('a playground simulation can be copied up to an earlier moment, and killing the leader in the copy does not affect the original', {
    tags: 'slow',
  }, () => {
    const player = playerOf('replication')
    stepTo(player, /leads term 1/)
    const run = player.run as LiveRun
    const { moment } = player
    const leader = moment.node as string
    run.extendTo(1_000)
    const again = run.upTo(moment)
    expect(again.moments.find(({ line }) => line === moment.line)?.nodes).toEqual(moment.nodes)
    again.do({ type: 'kill', node: leader })
    again.extendTo(1_000)
    const leaders = [run, again].map(({ moments }) => {
      const nodes = [...(moments.at(-1)?.nodes.values() ?? [])]
      return nodes.filter(({ state }) => state?.role === 'leader').map(({ id }) => id)
    })
    expect(leaders[0]).toEqual([leader])
    expect(leaders[1]).not.toContain(leader)
    expect(leaders[1]).toHaveLength(1)
  })

  it('a playground simulation copied up to an earlier moment includes only the user actions from before that moment', {
    tags: 'slow',
  }, () => {
    const player = playerOf('election')
    const run = player.run as LiveRun
    run.extendTo(50)
    run.do({ type: 'kill', node: 'n1' })
    run.extendTo(400)
    run.do({ type: 'kill', node: 'n2' })
    run.extendTo(600)
    const moment = run.moments.findLast(({ atMs }) => atMs < 400)
    const again = run.upTo(moment as NonNullable<typeof moment>)
    const down = [...(again.moments.at(-1)?.nodes.values() ?? [])].filter(({ isUp }) => !isUp).map(({ id }) => id)
    expect(down).toEqual(['n1'])
  })
})
