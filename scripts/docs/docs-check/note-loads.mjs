// Loaded before a sample of the documentation: notes each module of the sample that Node loads.
import { register } from 'node:module'

register('./load-hooks.mjs', import.meta.url)
