// Tests in a browser that the playground shows what an action did, and that Back undoes it.
import type { Page } from 'playwright-core'
import { describe, expect, it } from 'vitest'
import { has } from '../../support/facilities.js'
import {
  drawn,
  lines,
  logs,
  PHONE,
  press,
  send,
  stepUntil,
  STILL,
  story,
  usePlayground,
} from '../support/playground-page.js'

const { playground } = usePlayground()

/** Opens the scene `election`, at the moment when all nodes follow n4. */
async function withLeader(): Promise<Page> {
  const { page } = await playground('#scene=election')
  await stepUntil(page, /There is a leader/)
  expect(await story(page)).toContain('n4 leads term 1')
  return page
}

const badge = (page: Page): Promise<string> => page.locator('.headline .committed').innerText()
const cutCount = (page: Page): Promise<number> => page.locator('.links .cut').count()
const openNetwork = (page: Page): Promise<void> => page.getByText('Network', { exact: true }).click()

describe.runIf(has('chromium'))('Back in the playground', () => {
  it('the playground commits only the second command if the user goes back between sending two', async () => {
    const page = await withLeader()
    await send(page, 'oops')
    await press(page, 'Back')
    await send(page, 'right')
    await stepUntil(page, /Entry 2.* is committed/)
    expect(await logs(page)).toContain('right')
    expect(`${await logs(page)} ${await story(page)}`).not.toContain('oops')
  })

  it('Back undoes each kind of action in the playground, and Step does not repeat it', async () => {
    const page = await withLeader()
    await press(page, 'n2: ')
    await press(page, 'Kill n2')
    await press(page, 'Restart n2')
    await press(page, 'Back')
    expect(await page.getByRole('button', { name: 'n2: down' }).count()).toBe(1)
    await press(page, 'Back')
    await openNetwork(page)
    await page.getByLabel('Details').check()
    await drawn(page)
    const before = await lines(page)
    for (const action of ['Kill n2', 'Cut n2 off', 'Slow n2', 'Time n2 out', 'Take a snapshot', 'Heal', 'Split']) {
      await press(page, action)
      expect(await lines(page), action).not.toEqual(before)
      await press(page, 'Back')
      expect(await lines(page), action).toEqual(before)
    }
    await press(page, 'Step')
    expect(await cutCount(page)).toBe(0)
  })

  it('Back undoes an action at the very beginning of a playground run', async () => {
    const { page } = await playground('#scene=election')
    await press(page, 'n1: ')
    await press(page, 'Kill n1')
    await press(page, 'Back')
    await press(page, 'Back')
    expect(await page.locator('.node.down').count()).toBe(0)
  })
})

describe.runIf(has('chromium'))('the fate of a command in the playground', () => {
  it('the playground counts the command of a leader that is cut off as uncommitted, and names it when it is lost', async () => {
    const page = await withLeader()
    await press(page, 'n4: ')
    await press(page, 'Cut n4 off')
    await send(page, 'x=lost')
    expect(await badge(page)).toBe('1 committed, 1 uncommitted')
    await stepUntil(page, /Entry 2 \(empty\) is committed/)
    expect(await badge(page)).toBe('2 committed, 1 uncommitted')
    expect((await lines(page))[0]).toMatch(/^“x=lost” is lost: it was never committed/)
    await openNetwork(page)
    await press(page, 'Heal everything')
    await stepUntil(page, /n4 drops the uncommitted entry 2 \(“x=lost”\)/)
    expect(await badge(page)).toBe('2 committed')
  })

  it('the playground names the command that dies with its leader, and the one that was committed', async () => {
    const { page } = await playground('#scene=lost-leader')
    await stepUntil(page, /n4 is down/)
    expect((await lines(page))[0]).toContain('It loses entry 3 (“x=2”)')
    expect(await story(page)).toContain('Entry 2 (“x=1”) is committed')
  })

  it('the playground reports a command that a follower forwards over a cut link, or to a leader that is down', async () => {
    const page = await withLeader()
    await press(page, 'n1: ')
    await press(page, 'Cut n1 off')
    await send(page, '<i>a</i>')
    expect((await lines(page)).slice(0, 2)).toEqual([
      '“<i>a</i>” is lost on its way from n1 to n4.',
      'n1 forwards “<i>a</i>” to its leader, n4.',
    ])
    await press(page, 'n2: ')
    await send(page, '👩‍💻')
    expect((await lines(page))[0]).toBe('n2 forwards “👩‍💻” to its leader, n4.')
    await press(page, 'n4: ')
    await press(page, 'Kill n4')
    await stepUntil(page, /“👩‍💻” is lost on its way from n2 to n4/)
  })

  it('the scene figure-8 with its rule on ends by saying that nothing committed is lost', async () => {
    const { page } = await playground('#scene=figure-8')
    await stepUntil(page, /Nothing that was committed is lost/)
  })
})

describe.runIf(has('chromium'))('the controls of the playground', () => {
  it('the playground lists slowdowns and snapshots without Details, also a snapshot that it skips', async () => {
    const page = await withLeader()
    await press(page, 'n1: ')
    await openNetwork(page)
    const expected = {
      'Slow n1 down': 'Messages to and from n1 now take 80 ms.',
      'Slow down': 'Messages between n1 and n2 now take 80 ms.',
      'Take a snapshot': 'n1 saves a snapshot of its state up to entry 1.',
    }
    for (const [action, line] of Object.entries(expected)) {
      await press(page, action)
      expect(await lines(page)).toContain(line)
    }
    await press(page, 'Take a snapshot')
    expect((await lines(page))[0]).toContain('n1 takes no snapshot')
  })

  it("the playground's first election reports each node's timeout once", async () => {
    const timeouts = (await lines(await withLeader())).flatMap((line) => /^n\d has not heard/.exec(line) ?? [])
    expect(timeouts.length).toBeGreaterThan(1)
    expect(timeouts).toEqual([...new Set(timeouts)])
  })

  it('Split in the playground replaces the earlier partition, and needs a node on each side', async () => {
    const page = await withLeader()
    await openNetwork(page)
    await press(page, 'Split')
    await page.getByRole('checkbox', { name: 'n1' }).uncheck()
    await page.getByRole('checkbox', { name: 'n2' }).uncheck()
    expect(await page.getByRole('button', { name: 'Split' }).isDisabled()).toBe(true)
    await page.getByRole('checkbox', { name: 'n3' }).check()
    await press(page, 'Split')
    expect((await lines(page))[0]).toBe('The network is partitioned: n3 | n1, n2, n4, n5.')
    expect(await cutCount(page)).toBe(4)
    // A commit needs n1 or n2, which the first partition had cut off from the leader.
    await send(page, 'x=1')
    await stepUntil(page, /\(“x=1”\) is committed: n4/)
    await press(page, 'n5: ')
    await press(page, 'Cut n5 off')
    expect((await lines(page))[0]).toContain('Earlier cuts remain.')
  })

  it('selecting a node in the playground keeps the typed command, and the Network panel open', async () => {
    const { page } = await playground('#scene=election')
    const command = page.getByRole('textbox', { name: 'Command' })
    await command.fill('mine')
    await openNetwork(page)
    await press(page, 'n2: ')
    expect(await command.inputValue()).toBe('mine')
    expect(await page.getByRole('button', { name: 'Split' }).isVisible()).toBe(true)
  })

  it('the playground cuts the link that its menus show after the cluster has become smaller', async () => {
    const { page, complaints } = await playground('#scene=election')
    await openNetwork(page)
    await page.getByRole('combobox', { name: 'From' }).selectOption('n5')
    await page.getByRole('combobox', { name: 'Nodes' }).selectOption('3')
    await page.getByRole('button', { name: 'n5: ' }).waitFor({ state: 'detached' })
    await press(page, /^Cut$/)
    expect(await lines(page)).toEqual(['The link from n1 to n2 is cut.'])
    expect([await cutCount(page), complaints]).toEqual([1, []])
  })

  it('on a phone, the playground shows the newest event on the same screen as the nodes and Step, which never moves', async () => {
    const { page } = await playground('#scene=partition', { ...STILL, viewport: PHONE })
    const step = page.getByRole('button', { name: 'Step' })
    const positions = new Set<number>()
    for (let steps = 0; steps < 30; steps++) {
      await step.dispatchEvent('click')
      await drawn(page)
      positions.add((await step.boundingBox())!.y)
    }
    expect(await story(page)).toContain('leads term 2')
    expect([...positions]).toHaveLength(1)
    const stage = (await page.locator('.stage').boundingBox())!
    const newest = (await page.locator('.story li').first().boundingBox())!
    expect(newest.y + newest.height - stage.y).toBeLessThan(PHONE.height)
  })
})
