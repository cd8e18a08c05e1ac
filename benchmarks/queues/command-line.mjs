// Command-line parsing shared by the queue benchmarks. Exits the process on `--help` or invalid arguments.
import { parseArgs } from 'node:util'

export function commandLine({ usage, count, systems, rows }) {
  const help = `usage: ${usage} [--systems A,B] [--rows A,B] [--packages FOLDER]
  the number is ${count} by default
  --systems   some of ${systems.join(', ')}
  --rows      some of ${rows.join(', ')}
  --packages  keeps BullMQ and its drivers in this folder for the next run`
  try {
    const text = { type: 'string' }
    const options = { systems: text, rows: text, packages: text, help: { type: 'boolean' } }
    const { values, positionals } = parseArgs({ options, allowPositionals: true })
    if (values.help) {
      console.log(help)
      process.exit(0)
    }
    const [given = `${count}`, ...more] = positionals
    if (!/^[1-9]\d*$/.test(given) || more.length > 0)
      throw new Error(`"${positionals.join(' ')}" is no whole number above 0`)
    return {
      count: Number(given),
      names: chosen(values.systems, systems),
      rows: chosen(values.rows, rows),
      kept: values.packages,
    }
  } catch (error) {
    console.error(`${error.message}\n${help}`)
    return process.exit(2)
  }
}

function chosen(list, all) {
  const names = list?.split(',') ?? all
  const unknown = names.find((name) => !all.includes(name))
  if (unknown !== undefined) throw new Error(`"${unknown}" is none of ${all.join(', ')}`)
  return [...new Set(names)]
}
