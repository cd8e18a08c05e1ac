// Generates the commands for liveness checks. They don't depend on the preceding run, so a run and its plan write the
// same commands, and they differ from all workload commands.

/** Higher than any command number that the workload uses. */
const FIRST_NUMBER = 2 ** 31

/** Liveness command generator for one run. */
export class LivenessCommands {
  #count = 0

  /** Returns a command that has not been proposed before. */
  next(): Uint8Array {
    const command = new Uint8Array(4)
    new DataView(command.buffer).setUint32(0, FIRST_NUMBER + this.#count)
    this.#count += 1
    return command
  }
}
