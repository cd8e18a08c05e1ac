// CommonJS: each entry of the package by `require`, and the same objects as by `import` wherever `require` takes ES modules.
const isOneCopy = process.features.require_module || 'Bun' in globalThis || 'Deno' in globalThis
const names = ['', '/core', '/level', '/wal', '/files', '/tcp', '/cluster', '/status-page', '/prometheus']
async function main() {
  for (const name of [...names, '/abstract-level', '/admin', '/bullmq', '/opentelemetry', '/testing']) {
    const required = require(`helios-raft${name}`)
    const imported = await import(`helios-raft${name}`)
    for (const key of Object.keys(imported)) {
      if (isOneCopy ? required[key] !== imported[key] : typeof required[key] !== typeof imported[key]) {
        throw new Error(`helios-raft${name}: ${key} is another one by require`)
      }
    }
  }
  console.log('ok')
}
main()
