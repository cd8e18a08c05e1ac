// Preloaded before a documentation sample, to record each of the sample's modules that Node loads.
import { register } from 'node:module'

register('./load-hooks.mjs', import.meta.url)
