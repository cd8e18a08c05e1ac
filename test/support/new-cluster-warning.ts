/** Whether a log line is the warning of every cluster's first start, which tests of other warnings leave out. */
export function isNewClusterWarning(text: string): boolean {
  return text.startsWith('Creating a new, empty cluster. ')
}
