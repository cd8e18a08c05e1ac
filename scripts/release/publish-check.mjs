// Refuses to publish while package.json doesn't say where the sources are. From `repository` npm derives the home page, the page
// of issues, and where the relative links of the README lead.
import { readFileSync } from 'node:fs'

const { repository } = JSON.parse(readFileSync(new URL('../../package.json', import.meta.url), 'utf8'))
const url = repository?.url ?? ''
if (!/^git\+https:\/\/.+\.git$/.test(url)) {
  console.error(
    `package.json: repository.url is '${url}'. Fill in where the sources are: git+https://HOST/OWNER/NAME.git`,
  )
  process.exitCode = 1
}
