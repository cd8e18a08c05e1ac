export function commandLine(
  program: string,
  args: readonly string[],
  machine?: Pick<NodeJS.Process, 'env' | 'execPath' | 'platform'>,
): [file: string, args: string[]]

export function extractArchive(bytes: Uint8Array, folder: string): void
