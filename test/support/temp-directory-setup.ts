// Vitest runs this before each test file, even where files share their modules. The hook is registered first, so it
// runs after the file's own hooks have stopped whatever uses the directories.
import { afterAll } from 'vitest'
import { removeFileDirectories } from './temp-directory.js'

afterAll(removeFileDirectories)
