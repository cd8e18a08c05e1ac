// CommonJS: each entry of the package by `require`, and the same objects as by `import`.
const names = ['', '/core', '/level', '/wal', '/files', '/tcp', '/cluster', '/status-page', '/prometheus']
async function main() {
  for (const name of [...names, '/abstract-level', '/admin', '/bullmq', '/opentelemetry', '/testing']) {
    const required = require(`helios-raft${name}`)
    const imported = await import(`helios-raft${name}`)
    for (const key of Object.keys(imported)) {
      if (required[key] !== imported[key]) {
        throw new Error(`helios-raft${name}: ${key} is another one by require`)
      }
    }
  }
  console.log('ok')
}
main()
