// The core exposes its state without copying it, through a type that forbids all writes.

/** A type whose fields, lists, maps and sets are read-only at every level. */
export type DeepReadonly<T> =
  T extends ReadonlyMap<infer Key, infer Value>
    ? ReadonlyMap<Key, DeepReadonly<Value>>
    : T extends ReadonlySet<infer Item>
      ? ReadonlySet<Item>
      : T extends Uint8Array
        ? T
        : T extends readonly unknown[] | object
          ? { readonly [Key in keyof T]: DeepReadonly<T[Key]> }
          : T
