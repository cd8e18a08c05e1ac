// Finds the properties, setters and parameters that an old type has and today's lacks. Assignability ignores a removed option or
// trailing parameter, although a program that passes it no longer compiles.
import { ts } from './declarations.mjs'

/** Ends the walk through generic types that expand without end. */
const MAX_DEPTH = 12

/**
 * Returns the paths of the removed members, such as `.close(options).leave`.
 * @param isOld - whether a declaration belongs to the release; other types are the same on both sides
 */
export function removedMembers(types, { checker, isOld }) {
  const variantsOf = (type) => (type.isUnion() ? type.types : [type]).filter(hasMembers)

  function inTypes({ old, today }, parents) {
    if (old === today || parents.includes(old) || parents.length === MAX_DEPTH) return []
    return variantsOf(old).flatMap((variant) => {
      const matching = variantsOf(today).filter((each) => checker.isTypeAssignableTo(variant, each))
      const candidates = matching.length > 0 ? matching : variantsOf(today)
      return shortest(candidates.map((each) => inObjects({ old: variant, today: each }, [...parents, old])))
    })
  }

  function inObjects({ old, today }, parents) {
    if (old === today) return []
    if (isReference(old) && old.target === today.target) {
      const todays = checker.getTypeArguments(today)
      return checker.getTypeArguments(old).flatMap((each, at) => inTypes({ old: each, today: todays[at] }, parents))
    }
    const inOverloads = (kind) =>
      checker.getSignaturesOfType(old, kind).flatMap((signature) => {
        const candidates = checker.getSignaturesOfType(today, kind)
        return shortest(candidates.map((each) => inSignatures({ old: signature, today: each }, parents)))
      })
    const { Call, Construct } = ts.SignatureKind
    return [...inProperties({ old, today }, parents), ...inOverloads(Call), ...inOverloads(Construct)]
  }

  function inProperties({ old, today }, parents) {
    const todays = new Map(checker.getPropertiesOfType(today).map((property) => [property.name, property]))
    return checker.getPropertiesOfType(old).flatMap((property) => {
      // Each copy of the library has its own unique symbols, so such keys never match.
      if (property.name.startsWith('__@')) return []
      if (!todays.has(property.name)) return [`.${property.name}`]
      if (!property.declarations?.some(isOld)) return []
      if (isWritable(property) && !isWritable(todays.get(property.name))) return [`.${property.name}'s setter`]
      return inSymbols({ old: property, today: todays.get(property.name) }, parents).map(after(`.${property.name}`))
    })
  }

  function inSignatures({ old, today }, parents) {
    const inParameters = old.parameters.flatMap((parameter, at) => {
      const label = `(${parameter.name})`
      if (at >= today.parameters.length) return ts.hasRestParameter(today.declaration) ? [] : [label]
      return inSymbols({ old: parameter, today: today.parameters[at] }, parents).map(after(label))
    })
    const inResult = inTypes({ old: old.getReturnType(), today: today.getReturnType() }, parents)
    const typeParameters = (old.typeParameters ?? []).slice(today.typeParameters?.length ?? 0)
    return [...typeParameters.map(({ symbol }) => `<${symbol.name}>`), ...inParameters, ...inResult.map(after('()'))]
  }

  function inSymbols({ old, today }, parents) {
    return inTypes({ old: checker.getTypeOfSymbol(old), today: checker.getTypeOfSymbol(today) }, parents)
  }

  return [...new Set(inTypes(types, []))]
}

const hasMembers = (type) => (type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection)) !== 0
const isReadonly = (node) =>
  ts.isGetAccessor(node) || (ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Readonly) !== 0
/** A mapped type such as `Readonly<T>` marks the symbol, and leaves the declaration as it is. */
const isWritable = (property) =>
  (ts.getCheckFlags(property) & ts.CheckFlags.Readonly) === 0 && !(property.declarations ?? []).every(isReadonly)
const isReference = (type) => !type.isIntersection() && (type.objectFlags & ts.ObjectFlags.Reference) !== 0
const after = (prefix) => (path) => prefix + path
/** Of several variants or overloads, the closest one counts as the successor. */
const shortest = (lists) => lists.toSorted((a, b) => a.length - b.length)[0] ?? []
