// Reads each node's data after all faults are healed. The data must be identical on all nodes and consistent with the
// client histories.
import type { ChaosCluster } from '../cluster/chaos-cluster.js'
import type { Member } from '../cluster/member.js'
import type { FinalData } from './check-history.js'

interface Item {
  readonly key: string
  readonly value: string
  readonly index: number
  readonly expiresAt: string | null
}

interface Page {
  readonly keys: readonly Item[]
  readonly next: string | null
}

const FIRST_PAGE = '/kv?limit=1000'
const MAX_ATTEMPTS = 20
const PAUSE_MS = 500

/** All keys of one node, with their values and metadata. The reads wait until the node has every acknowledged write. */
export type NodeData = ReadonlyMap<string, Item>

/** Reads all of a node's keys. Rejects if the node keeps failing to serve them. */
export async function dataOf(cluster: ChaosCluster, member: Member): Promise<NodeData> {
  const items = new Map<string, Item>()
  for (let path: string | null = FIRST_PAGE; path !== null;) {
    const page: Page = await pageAt(cluster, member, path)
    for (const item of page.keys) items.set(item.key, item)
    path = page.next
  }
  return items
}

async function pageAt(cluster: ChaosCluster, member: Member, path: string): Promise<Page> {
  for (let attempt = 1; ; attempt++) {
    const answer = await cluster
      .request(member, 'GET', path)
      .catch((error: unknown) => ({ status: 0, body: String(error) }))
    if (answer.status === 200) return answer.body as Page
    if (attempt === MAX_ATTEMPTS) {
      throw new Error(`${member.id} doesn't show its data: ${answer.status} ${JSON.stringify(answer.body)}`)
    }
    await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))
  }
}

/** Returns a description of each key on which two nodes differ. */
export function differences(a: NodeData, b: NodeData): readonly string[] {
  const keys = new Set([...a.keys(), ...b.keys()])
  return [...keys]
    .map((key) => [JSON.stringify(a.get(key)), JSON.stringify(b.get(key)), key] as const)
    .filter(([one, other]) => one !== other)
    .map(([one, other, key]) => `${key}: ${one} and ${other}`)
}

/** Extracts one round's keys from a node's data. */
export function finalDataOf(
  node: string,
  data: NodeData,
  { prefix, atMs }: { prefix: string; atMs: number },
): FinalData {
  const items = [...data.values()].filter(({ key }) => key.startsWith(prefix))
  return { node, atMs, values: new Map(items.map(({ key, value }) => [key, value])) }
}
