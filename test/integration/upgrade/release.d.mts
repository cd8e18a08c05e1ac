/** The working tree, which is built already. */
export const ROOT: string

export function hasRevision(revision: string): boolean

export function buildRelease(revision: string): { readonly commit: string; readonly folder: string }

/** The first commit whose logs, snapshots, backups and wire count as released. */
export const FIRST_RELEASE: string

/** A release whose `openCluster` gives a vote to each process, and forgets none. */
export const FIXED_VOTES_RELEASE: string
