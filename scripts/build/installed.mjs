// Records the digest of the installed lockfile in node_modules, to skip redundant installs.
import { createHash } from 'node:crypto'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'

const lockfile = new URL('../../package-lock.json', import.meta.url)
const marker = new URL('../../node_modules/.helios-lock', import.meta.url)

const digest = () => createHash('sha256').update(readFileSync(lockfile)).digest('hex')

export const isInstalled = () => existsSync(marker) && readFileSync(marker, 'utf8') === digest()

export const markInstalled = () => writeFileSync(marker, digest())
