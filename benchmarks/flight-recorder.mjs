// Forwards to `npm run bench -- instrumentation`.
import { runFormer } from './dist/former-commands.js'

await runFormer('flight-recorder')
