// `npm run playground`: builds one self-contained HTML file, including the library. It opens from disk or from any web server, and
// its content security policy lets it load nothing on its own. `npm run playground -- FILE` writes it somewhere else.
import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { rolldown } from 'rolldown'

const root = new URL('../', import.meta.url)
if (process.argv.slice(2).some((word, at) => at > 0 || word.startsWith('-'))) {
  console.error('usage: npm run playground [-- FILE]')
  process.exit(process.argv[2] === '--help' ? 0 : 2)
}
const page = resolve(process.argv[2] ?? fileURLToPath(new URL('dist/playground.html', import.meta.url)))
const read = (path) => readFileSync(new URL(path, root), 'utf8')
const sha256 = (text) => `'sha256-${createHash('sha256').update(text).digest('base64')}'`

/** Files that depend on Node.js, and their replacements for the browser. */
const REPLACED = {
  'dist/testing/trace/library-version.js': `export const LIBRARY_VERSION = ${JSON.stringify(JSON.parse(read('package.json')).version)}`,
  'dist/codec/crc32.js': "export { portableCrc32 as crc32 } from './portable-crc32.js'",
}

/** The description of each check of the simulator, by name, from the tables in the docs. */
function checks() {
  const tables = read('test/tools/simulator-checks.md') + read('test/tools/checks.md')
  const rows = [...tables.matchAll(/^\| `([a-z-]+)` \| (.+) \|$/gm)]
  const plain = (text) => text.replace(/\[([^\]]+)\]\([^)]*\)/g, '$1').replaceAll('`', '')
  return Object.fromEntries(rows.map(([, name, text]) => [name, plain(text)]))
}

async function scriptOf(entry) {
  const replace = {
    name: 'replace',
    load: (id) => Object.entries(REPLACED).find(([path]) => id === fileURLToPath(new URL(path, root)))?.[1] ?? null,
  }
  const bundle = await rolldown({
    input: fileURLToPath(new URL(entry, root)),
    platform: 'browser',
    plugins: [replace],
    resolve: { extensionAlias: { '.js': ['.ts', '.tsx', '.js'] } },
    transform: { define: { CHECKS: JSON.stringify(checks()) } },
    onLog: (level, log) => {
      if (level !== 'debug' && level !== 'info') throw new Error(log.message)
    },
  })
  const { output } = await bundle.generate({ format: 'iife', minify: true })
  const [{ code, imports }] = output
  if (imports.length > 0) throw new Error(`not available in a browser: ${imports.join(', ')}`)
  // Escape anything that would end the script element.
  return code.trim().replaceAll('</script', '<\\/script').replaceAll('<!--', '<\\!--')
}

const script = await scriptOf('playground/src/view/main.tsx')
// style.css comes last, because its media queries override the others.
const style = ['stage', 'logs', 'style'].map((name) => read(`playground/src/view/${name}.css`)).join('')
const icon = `data:image/svg+xml,${encodeURIComponent(
  '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 32 32"><rect width="32" height="32" rx="8" fill="#0b62b8"/><g fill="#fff"><circle cx="16" cy="8" r="4"/><circle cx="8" cy="22" r="4"/><circle cx="24" cy="22" r="4"/></g></svg>',
)}`
const policy = [
  "default-src 'none'",
  `script-src ${sha256(script)}`,
  `style-src ${sha256(style)}`,
  'img-src data:',
  // For recorded runs that the user opens by URL.
  'connect-src http: https:',
  "base-uri 'none'",
  "form-action 'none'",
].join('; ')

mkdirSync(dirname(page), { recursive: true })
writeFileSync(
  page,
  `<!doctype html>
<html lang="en"><head><meta charset="utf-8"><meta http-equiv="Content-Security-Policy" content="${policy}">
<title>Raft playground</title><meta name="viewport" content="width=device-width">
<meta name="description" content="A real Raft cluster in your browser: kill its leader, split its network, and see why nothing is lost.">
<link rel="icon" href="${icon}"><style>${style}</style></head>
<body><div id="page"><noscript>This page needs JavaScript to simulate a cluster.</noscript></div>
<script>${script}</script></body></html>
`,
)
console.log(pathToFileURL(page).href)
