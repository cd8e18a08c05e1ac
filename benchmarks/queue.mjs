// Forwards to `npm run bench -- queue`.
import { runFormer } from './dist/former-commands.js'

await runFormer('queue')
