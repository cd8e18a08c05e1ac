// The changes that a batch's earlier transactions have made, kept beside the objects of the state that they concern.
import { KeyedOverlay } from './keyed-overlay.js'
import { ListOverlay } from './list-overlay.js'
import { ArrayTable, type KeyedTable, keyedTableOf, type Leaf, type ListTable, type Shape } from './tables.js'

/** Reads the objects of a state, with any changes that it holds for them. */
export class Shadows {
  /** Null while empty, because a lookup is a large part of the cost of a visit. */
  #shadows: Map<object, KeyedOverlay | ListOverlay | Leaf> | null = null

  has(object: object): boolean {
    return this.#shadows?.has(object) === true
  }

  keyed(object: object, shape: Shape): KeyedTable {
    return (this.#shadows?.get(object) as KeyedOverlay | undefined) ?? keyedTableOf(object, shape)
  }

  list(array: object): ListTable {
    return (this.#shadows?.get(array) as ListOverlay | undefined) ?? new ArrayTable(array)
  }

  leaf(leaf: object): Leaf {
    return (this.#shadows?.get(leaf) ?? leaf) as Leaf
  }

  editKeyed(object: object, shape: Shape): KeyedOverlay {
    const shadow = this.#shadows?.get(object) as KeyedOverlay | undefined
    return shadow ?? this.#add(object, new KeyedOverlay(keyedTableOf(object, shape), shape))
  }

  editList(array: object): ListOverlay {
    const shadow = this.#shadows?.get(array) as ListOverlay | undefined
    return shadow ?? this.#add(array, new ListOverlay(new ArrayTable(array)))
  }

  editLeaf(leaf: object): Leaf {
    return (this.#shadows?.get(leaf) as Leaf | undefined) ?? this.#add(leaf, copyOfLeaf(leaf as Leaf))
  }

  #add<Shadow extends KeyedOverlay | ListOverlay | Leaf>(object: object, shadow: Shadow): Shadow {
    this.#shadows ??= new Map()
    this.#shadows.set(object, shadow)
    return shadow
  }
}

/** The copy of a Buffer is a Buffer. Its own `slice` wouldn't copy. */
export function copyOfLeaf(leaf: Leaf): Leaf {
  return ArrayBuffer.isView(leaf) ? Uint8Array.prototype.slice.call(leaf) : new Date(leaf.getTime())
}
