// Forwards to `npm run bench -- map-writes`.
import { runFormer } from './dist/former-commands.js'

await runFormer('map-writes')
