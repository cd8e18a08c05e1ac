// Forwards to `npm run bench -- map-reads`.
import { runFormer } from './dist/former-commands.js'

await runFormer('cluster-map')
