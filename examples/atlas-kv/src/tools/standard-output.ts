// Standard output for commands whose result may be redirected to a file.
import { fstatSync, writeFileSync } from 'node:fs'
import { Writable } from 'node:stream'

/** Returns stdout. For a file, Node's own stream ignores a short write, so a full disk would truncate it unnoticed. */
export function standardOutput(): Writable {
  if (!fstatSync(1).isFile()) return process.stdout
  return new Writable({
    write(chunk: Buffer, _encoding, done): void {
      try {
        writeFileSync(1, chunk)
      } catch (error) {
        return done(error as Error)
      }
      done()
    },
  })
}
