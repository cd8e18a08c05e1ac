// Errors that make a program exit with a one-line message.

/** An invalid flag or environment variable (exit code 2). The message gives the name, the value and how to fix it. */
export class UsageError extends Error {}

/** A runtime failure despite valid usage (exit code 1). */
export class StartError extends Error {}
