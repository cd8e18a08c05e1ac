// Keeps the check for hidden properties of a long array, which a snapshot skips in production.
import { arrayChecks } from '../../state-machines/long-arrays.js'

/** Makes every snapshot in the process list the keys of long arrays too, until `body` settles. */
export async function withArrayChecks<T>(body: () => Promise<T>): Promise<T> {
  arrayChecks.runCount += 1
  try {
    return await body()
  } finally {
    arrayChecks.runCount -= 1
  }
}
