// Permission levels. Each level includes the lower ones: `write` implies `read`, and `admin` allows everything.

export type Right = 'read' | 'write' | 'admin'

export const RIGHTS: readonly Right[] = ['read', 'write', 'admin']

/** The authenticated identity of a client. */
export interface Identity {
  /** User name; `default` for the --requirepass password. */
  readonly name: string
  readonly right: Right
}

/** Returns whether the identity has at least the required permission level. */
export function may({ right }: Identity, needed: Right): boolean {
  return RIGHTS.indexOf(right) >= RIGHTS.indexOf(needed)
}
