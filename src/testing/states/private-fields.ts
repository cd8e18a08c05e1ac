// Reads the #private fields of an object through Node's inspector. Finds none if there is no inspector, or on Bun and
// Deno, whose inspectors don't expose them. No port is opened: the session is internal to this process.
import type { Session } from 'node:inspector'

type Inspector = typeof import('node:inspector') & { [BAG]?: Bag }

/**
 * A container for exchanging values with code that the inspector evaluates. Under Jest, that code runs in a different
 * VM context from this file.
 */
interface Bag {
  readonly object: object
  values: readonly unknown[]
}

const BAG = 'helios-raft private fields'
const FIND_BAG = `process.getBuiltinModule('node:inspector')[${JSON.stringify(BAG)}]`

interface RemoteValue {
  readonly objectId?: string
  readonly unserializableValue?: string
  readonly value?: unknown
}

interface PrivateProperty {
  readonly name: string
  /** The field's value; absent for accessors. */
  readonly value?: RemoteValue
}

/** Returns the name and value of each private field, including those of base classes. */
export function privateFieldsOf(object: object): readonly (readonly [name: string, value: unknown])[] {
  const inspector = (process as Partial<typeof process>).getBuiltinModule?.('node:inspector') as Inspector | undefined
  if (inspector === undefined) return []
  const session = new inspector.Session()
  try {
    session.connect()
    const bag: Bag = { object, values: [] }
    inspector[BAG] = bag
    const { result } = post(session, 'Runtime.evaluate', { expression: `${FIND_BAG}.object` }) as {
      result: RemoteValue
    }
    const { objectId } = result
    const found = post(session, 'Runtime.getProperties', { objectId, ownProperties: true }) as {
      privateProperties?: readonly PrivateProperty[]
    }
    const fields = (found.privateProperties ?? []).filter(({ value }) => value !== undefined)
    if (fields.length === 0) return []
    const functionDeclaration = `function (...values) { ${FIND_BAG}.values = values }`
    post(session, 'Runtime.callFunctionOn', { objectId, functionDeclaration, arguments: fields.map(argumentOf) })
    return fields.map(({ name }, at) => [name, bag.values[at]])
  } catch {
    // Node was built without an inspector, or the inspector can't evaluate in this context.
    return []
  } finally {
    delete inspector[BAG]
    session.disconnect()
  }
}

function argumentOf({ value }: PrivateProperty): RemoteValue {
  const { objectId, unserializableValue, value: plain } = value ?? {}
  if (objectId !== undefined) return { objectId }
  return unserializableValue === undefined ? { value: plain } : { unserializableValue }
}

/**
 * Sends a request to the inspector and returns its result. Node's inspector replies synchronously on the same thread;
 * Deno's replies asynchronously, which is too late.
 * @throws Error if there is no synchronous reply
 */
function post(session: Session, method: string, parameters: object): unknown {
  const answers: { readonly error: Error | null; readonly result: unknown }[] = []
  session.post(method, parameters, (error, result) => answers.push({ error, result }))
  const [answer] = answers
  if (answer === undefined || answer.error !== null) throw answer?.error ?? new Error(`${method} was not answered`)
  return answer.result
}
