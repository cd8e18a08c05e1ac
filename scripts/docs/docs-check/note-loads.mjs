// Preloaded before a documentation sample, to record each of the sample's modules that Node loads.
import { registerHooks } from 'node:module'
import { recordLoad } from './loaded-samples.mjs'

registerHooks({
  load(url, context, nextLoad) {
    recordLoad(url)
    return nextLoad(url, context)
  },
})
