/** The working tree, which is built already. */
export const ROOT: string

export function hasRevision(revision: string): boolean

export function buildRelease(revision: string): { readonly commit: string; readonly folder: string }

/** The first commit whose log, snapshot, backup and wire formats count as released. */
export const FIRST_RELEASE: string

/** A release whose `openCluster` makes every process a voter and never removes one. */
export const FIXED_VOTES_RELEASE: string

/** The commit of a release from before state machines could have a `disk`. */
export const MEMORY_STATES_RELEASE: string

/** The last release whose LevelState has only format 1. */
export const FIRST_LEVEL_RELEASE: string

export function extractRevision(
  revision: string,
  target: { readonly folder: string; readonly paths: readonly string[] },
): void
