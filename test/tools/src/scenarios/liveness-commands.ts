// The commands that test whether a cluster works again. They don't depend on the run before, so that a run and its plan write
// the same, and they differ from all other commands of the run.

/** Above every number that the clients of a run reach. */
const FIRST_NUMBER = 2 ** 31

/** The commands of one run. */
export class LivenessCommands {
  #count = 0

  /** A command that was never proposed before. */
  next(): Uint8Array {
    const command = new Uint8Array(4)
    new DataView(command.buffer).setUint32(0, FIRST_NUMBER + this.#count)
    this.#count += 1
    return command
  }
}
