// Forwards to `npm run bench -- queue-kills`.
import { runFormer } from './dist/former-commands.js'

await runFormer('queue-kills')
