// The releases of one application, a bank. Every change appends to its journal, so that the final state shows which calls
// took effect, how often, and in which order. It imports no library, because one release runs on the previous one.

export const ACCOUNTS = ['ann', 'bob', 'cat', 'dan']
export const OPENING_CENTS = 1_000

/** The options of `createStateMachine` in each release. */
export const PROGRAMS = {
  first: () => ({ initialState: stateWith(OPENING_CENTS), transactions: { transfer } }),
  // Changed code, a new transaction, a new top-level field, and an edited initial value.
  second: () => ({
    initialState: { ...stateWith(5 * OPENING_CENTS), fees: { cents: 0 } },
    transactions: { transfer: transferWithFee, deposit },
  }),
  commands: () => ({ initialState: stateWith(OPENING_CENTS), apply }),
  moving: () => ({ ...PROGRAMS.first(), apply, version: 2, since: 2 }),
  moved: () => ({ ...PROGRAMS.first(), version: 2, since: 2 }),
}

function stateWith(cents) {
  return { accounts: new Map(ACCOUNTS.map((name) => [name, { cents }])), journal: new Map() }
}

function transfer(state, input) {
  return book(state, { ...input, fee: 0, receipt: drawReceipt() })
}

function transferWithFee(state, input) {
  const fee = 1 + Math.floor(Math.random() * 3)
  state.fees.cents += fee
  return book(state, { ...input, fee, receipt: drawReceipt() })
}

function deposit(state, input) {
  return book(state, { ...input, from: null, fee: 0, receipt: drawReceipt() })
}

/** It may not throw, so it returns what a transaction's error carries. */
function apply(state, command, { index }) {
  const balance = state.accounts.get(command.from).cents
  if (balance < command.cents) return { isOverdrawn: true, position: state.journal.size, balance }
  return book(state, { ...command, fee: 0, receipt: `entry ${index}` })
}

/** Differs at each run, so a caller's receipt shows which run took effect. */
function drawReceipt() {
  return `${Date.now().toString(36)}-${crypto.randomUUID().slice(0, 8)}`
}

/** Throws only after it has changed the state, which must then leave no trace. */
function book({ accounts, journal }, entry) {
  const { from, to, cents, fee, receipt } = entry
  const position = journal.size
  // As text, which keeps the many snapshots cheap.
  journal.set(position, JSON.stringify(entry))
  accounts.get(to).cents += cents
  if (from === null) return { position, receipt }
  const payer = accounts.get(from)
  const balance = payer.cents
  payer.cents -= cents + fee
  if (balance >= cents) return { position, receipt }
  throw Object.assign(new RangeError(`${from} is overdrawn`), { position, balance, receipt })
}
