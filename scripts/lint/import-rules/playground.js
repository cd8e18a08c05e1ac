// The import rules of playground/src, from the bottom up. It is a tool of this repository, so it may use all that is compiled of the library.
import { BROWSER_SAFE } from './builtins.js'

function folder(name, folders, packages = []) {
  return {
    zone: name,
    values: folders,
    types: [],
    packages: ['helios-raft', ...packages],
    builtins: BROWSER_SAFE,
    compiled: true,
  }
}

export const playground = [
  folder('world', []),
  folder('story', []),
  folder('scenes', ['world']),
  folder('play', ['world', 'story', 'scenes']),
  folder('view', ['world', 'story', 'scenes', 'play'], ['preact']),
]
