export const PART_COUNT: number

export function longTestsOf(root: string): { everyCommit: string[]; parts: string[][] }

export function runParts(
  parts: readonly unknown[],
  options: { commit: string; mayStart: () => boolean; run: (number: number) => boolean },
): Record<'passed' | 'failed' | 'notReached', number[]>
