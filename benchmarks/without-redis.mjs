// Forwards to `npm run bench -- web`.
import { runFormer } from './dist/former-commands.js'

await runFormer('without-redis')
