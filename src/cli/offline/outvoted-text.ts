// What the offline commands print for a member that was outvoted.
import { type Difference, DIVERGENCE_GUIDE, whereText } from '../../node/failures/divergence-text.js'

/** For the marker in the directory of a member that was outvoted. */
export function outvotedMarkerText(difference: Difference): string {
  return `this member was outvoted, because its state differed from the majority's ${whereText(difference)}. Keep this directory, and follow ${DIVERGENCE_GUIDE}`
}
