// What a client may do. Each right includes the ones before it: writers may read, and `admin` may do everything.

export type Right = 'read' | 'write' | 'admin'

export const RIGHTS: readonly Right[] = ['read', 'write', 'admin']

/** Who a client has proved to be. */
export interface Identity {
  /** `default` for the password of --requirepass. */
  readonly name: string
  readonly right: Right
}

/** Whether somebody may do what needs that right. */
export function may({ right }: Identity, needed: Right): boolean {
  return RIGHTS.indexOf(right) >= RIGHTS.indexOf(needed)
}
