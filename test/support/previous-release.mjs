// Names the previous release. It imports nothing, so that any test can use it without depending on the build scripts.

export const PREVIOUS_RELEASE = '94a8ceae8'
