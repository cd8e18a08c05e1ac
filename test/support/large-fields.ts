// A plain state whose fields are past the limit of the default comparison, with few records, so that tests stay quick.
import * as raft from 'helios-raft'
import { ComparedCluster } from './compared-cluster.js'

/** Each record costs about 1,000 units, so a window holds about 460, and a pass takes five or six. */
export const RECORD_COUNT = 2_000
export const PASS_ROUNDS = 6
/** A position near the end that only a window reaches: the hash of the newest records has work for about 77. */
export const BEFORE_NEWEST = RECORD_COUNT - 100
const TEXT = 'x'.repeat(8_000)

export interface Order {
  cents: number
  text: string
}

export const ordersOf = (count = RECORD_COUNT): [number, Order][] =>
  Array.from({ length: count }, (_, id) => [id, { cents: id, text: TEXT }])

/** A command replaces the oldest order with a new one, and changes another in place. */
export function createShop(build: Pick<typeof raft, 'createStateMachine'> = raft) {
  return build.createStateMachine({
    initialState: { orders: new Map<number, Order>(), nextId: 0 },
    apply(state, count: number) {
      for (let left = count; left > 0; left--) {
        state.orders.delete(state.nextId - RECORD_COUNT)
        state.orders.set(state.nextId, { cents: 0, text: TEXT })
        state.orders.get(state.nextId - Math.min(state.nextId, 700))!.cents += 1
        state.nextId += 1
      }
    },
  })
}

/**
 * Starts an idle cluster whose members hold what `fieldsOf` returns, and waits until each has met the limit. Unless the
 * options say otherwise, a member that differs keeps running, so that later windows can be watched.
 */
export async function holding<Fields extends object>(fieldsOf: (id: string) => Fields, options = {}) {
  const states: Record<string, Fields> = {}
  const cluster = await new ComparedCluster('alone', { onDivergence: 'report', ...options }).start((id) => {
    const fields = fieldsOf(id)
    const initialState = Object.fromEntries<unknown>(Object.keys(fields).map((name) => [name, null]))
    const main = raft.createStateMachine({ initialState, apply() {} })
    states[id] = Object.assign(main.state, fields)
    return { main }
  })
  await cluster.rounds(2)
  const divergence = () => cluster.statuses.find(({ role }) => role === 'leader')!.divergence
  return { cluster, stateOf: (id: string) => states[id]!, divergence }
}

type Orders = Map<number, Order> | Order[]

/** Ways to group records: the empty field, and the group of an id in it. Three tenants are each past the limit. */
export const SHAPES: Record<string, { create(): any; groupOf(field: any, id: number): Orders }> = {
  flat: { create: () => new Map(), groupOf: (field) => field },
  'nested once': { create: () => ({ note: 'open', byId: new Map() }), groupOf: (field) => field.byId },
  'a Map for each tenant': { create: () => new Map(), groupOf: (field, id) => tenantOf(field, id, new Map()) },
  'an array for each tenant': { create: () => new Map(), groupOf: (field, id) => tenantOf<Order[]>(field, id, []) },
  'an object with a Map for each tenant': {
    create: () => new Map(),
    groupOf: (field, id) => tenantOf(field, id, { plan: 'free', byId: new Map() }).byId,
  },
}

function tenantOf<Tenant>(tenants: Map<number, Tenant>, id: number, empty: Tenant): Tenant {
  if (!tenants.has(id % 3)) tenants.set(id % 3, empty)
  return tenants.get(id % 3)!
}

/** A command adds orders to a field of this shape, and changes the first order of their group. */
export function createShapedShop(shape: string, build: Pick<typeof raft, 'createStateMachine'> = raft) {
  const { create, groupOf } = SHAPES[shape]!
  return build.createStateMachine({
    initialState: { orders: create(), nextId: 0 },
    apply(state, count: number) {
      for (let left = count; left > 0; left--) {
        const group = groupOf(state.orders, state.nextId)
        const order = { cents: 0, text: TEXT }
        if (Array.isArray(group)) group.push(order)
        else group.set(state.nextId, order)
        group.values().next().value!.cents += 1
        state.nextId += 1
      }
    },
  })
}

/** Ways to keep a trail of records: the empty field, and how a record is added. */
export const TRAILS: Record<string, { create(): any; add(field: any, id: number, order: Order): unknown }> = {
  'an array': { create: () => [], add: (field, _, order) => field.push(order) },
  'a Map': { create: () => new Map(), add: (field, id, order) => field.set(id, order) },
  'an object': { create: () => ({}), add: (field, id, order) => (field[`id-${id}`] = order) },
  'one level down': { create: () => ({ records: new Map() }), add: (field, id, order) => field.records.set(id, order) },
  'two levels down': {
    create: () => new Map(),
    add: (field, id, order) => tenantOf(field, id, { records: [] as Order[] }).records.push(order),
  },
}

/** A command appends that many records. `isReversed` changes only the order of keys, and `cents` each new record. */
export function createTrail(
  shape: string,
  { cents = 0, isReversed = false } = {},
  build: Pick<typeof raft, 'createStateMachine'> = raft,
) {
  const { create, add } = TRAILS[shape]!
  return build.createStateMachine({
    initialState: { audit: create(), nextId: 0 },
    apply(state, count: number) {
      const ids = Array.from({ length: count }, () => state.nextId++)
      // The order of an array is part of the state.
      const isKeyed = !Array.isArray(state.audit) && shape !== 'two levels down'
      for (const id of isReversed && isKeyed ? ids.toReversed() : ids) {
        const total = id + cents
        add(state.audit, id, isReversed ? { text: TEXT, cents: total } : { cents: total, text: TEXT })
      }
    },
  })
}
