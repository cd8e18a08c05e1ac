// The logger interface of a node, compatible with pino.

/** Receives log lines: variable data as fields, and a constant message. */
export interface Logger {
  debug(fields: object, message: string): void
  info(fields: object, message: string): void
  warn(fields: object, message: string): void
  error(fields: object, message: string): void
}
