/** Returns `count` unused loopback TCP ports. No other call in any process returns them until this process exits. */
export function freePorts(count: number): Promise<number[]>

/** Like `freePorts`, but returns each as `127.0.0.1:port`. */
export function freeAddresses(count: number): Promise<readonly string[]>

/** Reserves a port until this process exits. Returns false if a process has reserved it or listens on it. */
export function reservePort(port: number): Promise<boolean>
