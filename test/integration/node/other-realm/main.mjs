// Runs a node in a separate realm, as under Jest: the library has its own Error and Object, while the file system,
// sockets and structuredClone return Node's. Byte arrays are shared, because Buffers belong to Node. Prints the results
// as JSON.
// usage: node --experimental-vm-modules main.mjs DIRECTORY ROOT
import { readFile } from 'node:fs/promises'
import { fileURLToPath, pathToFileURL } from 'node:url'
import vm from 'node:vm'

const [directory, root] = process.argv.slice(2)
const context = vm.createContext()
const inner = vm.runInContext('globalThis', context)
for (const name of Object.getOwnPropertyNames(globalThis)) {
  if (name in inner) continue
  Object.defineProperty(inner, name, { configurable: true, get: () => globalThis[name] })
}
Object.assign(inner, { ArrayBuffer, Uint8Array, directory })

const modules = new Map()
/** Loads library files inside the realm, and all other modules from Node's. */
async function link(specifier, { identifier }) {
  const url = specifier.startsWith('.') ? new URL(specifier, identifier).href : specifier
  if (!modules.has(url)) modules.set(url, await (url.startsWith('file:') ? inside(url) : outside(url)))
  return modules.get(url)
}

async function inside(url, text) {
  const importModuleDynamically = async (specifier, parent) => {
    const module = await link(specifier, parent)
    if (module.status === 'unlinked') await module.link(link)
    await module.evaluate()
    return module
  }
  const code = text ?? (await readFile(fileURLToPath(url), 'utf8'))
  return new vm.SourceTextModule(code, { context, identifier: url, importModuleDynamically })
}

async function outside(name) {
  const given = await import(name)
  const names = Object.keys(given)
  const fill = function () {
    for (const each of names) this.setExport(each, given[each])
  }
  return new vm.SyntheticModule(names, fill, { context })
}

const program = `
  import { MemoryNetwork, RaftNode } from './dist/index.js'
  import { levelStorage } from './dist/stores/level/index.js'
  import { walStorage } from './dist/stores/wal/index.js'

  const results = []
  for (const [kind, storage] of Object.entries({ wal: walStorage, level: levelStorage })) {
    for (const command of [{ by: 1 }, structuredClone({ by: 2 })]) {
      let sum = 0
      const node = new RaftNode({
        id: 'a',
        stateMachine: { apply: ({ by }) => (sum += by), async *snapshot() {}, async restore() {} },
        transport: new MemoryNetwork().transport('a'),
        bootstrap: [{ id: 'a', address: 'a' }],
        ...storage({ directory: directory + '/' + kind }),
      })
      await node.start()
      results.push((await node.propose(command)).result)
      await node.stop()
    }
  }
  export { results }`
const main = await inside(pathToFileURL(`${root}/program.js`).href, program)
await main.link(link)
await main.evaluate()
console.log(JSON.stringify(main.namespace.results))
