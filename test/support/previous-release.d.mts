/** The commit of the only release that shares a cluster with the working tree, and whose programs must keep working. */
export const PREVIOUS_RELEASE: string
