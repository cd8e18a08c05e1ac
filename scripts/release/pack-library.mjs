// `npm run pack:library [-- DIRECTORY]`: packs the package as it is published, and prints the path of the file. Needs a built dist.
import { resolve } from 'node:path'
import { packLibrary } from './packed-library.mjs'

const { tarball } = await packLibrary(resolve(process.argv[2] ?? '.'))
console.log(tarball)
