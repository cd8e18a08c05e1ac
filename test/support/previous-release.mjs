// Names the previous release. It imports nothing, so that any test can use it without depending on the build scripts.

export const PREVIOUS_RELEASE = '4a1f92602'
