// Forwards to `npm run bench -- tuning`.
import { runFormer } from './dist/former-commands.js'

await runFormer('tuning')
