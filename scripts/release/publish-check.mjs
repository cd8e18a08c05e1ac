// Refuses to publish unless package.json has a repository URL. npm derives the home page, the issue tracker and the
// README's relative links from `repository`.
import { readFileSync } from 'node:fs'

const { repository } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'))
const url = repository?.url ?? ''
if (!/^git\+https:\/\/.+\.git$/.test(url)) {
  console.error(
    `package.json: repository.url is '${url}'. Fill in where the sources are: git+https://HOST/OWNER/NAME.git`,
  )
  process.exitCode = 1
}
