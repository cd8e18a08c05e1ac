// Errors that end a program with one line.

/** Wrong use of a flag or an environment variable: exit 2. The message names it, the value seen, and what to do. */
export class UsageError extends Error {}

/** Right usage, but it can't be done: exit 1. */
export class StartError extends Error {}
