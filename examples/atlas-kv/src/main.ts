// Entry point of helios-atlasd: runs one server, configured by flags, the environment and a configuration file.
import { Access } from './access/access.js'
import { type AtlasOptions, atlasHelp } from './config/options.js'
import { raftLogAdapter } from './log/raft-log-adapter.js'
import { textLogger } from './log/text-logger.js'
import { AtlasService } from './server/atlas-service.js'
import { serverStorage } from './node/storage.js'
import { loadAtlasOptions } from './server/load-options.js'
import { exitWith, runService } from './server/program.js'
import { SettingsReload } from './server/settings-reload.js'
import { leaveUnusedCluster } from './server/unused-cluster.js'
import { VERSION } from './server/version.js'
import { openTracing } from './tracing/tracing.js'

const NAME = 'helios-atlasd'

async function main(): Promise<void> {
  const load = (): ReturnType<typeof loadAtlasOptions> => loadAtlasOptions(process.argv.slice(2), process.env)
  const options = await load()
  if (options === 'help') return void process.stdout.write(atlasHelp())
  if (options === 'version') return void process.stdout.write(`${NAME} ${VERSION}\n`)
  if ('text' in options) return void process.stdout.write(options.text)
  let { logLevel, logFormat } = options
  const form = { level: () => logLevel, format: () => logFormat }
  const logger = textLogger({ ...form, source: 'atlas' })
  const raftLogger = raftLogAdapter(textLogger({ ...form, source: 'raft' }))
  // Warn before any file is opened, because a warning may explain why that fails.
  for (const warning of options.warnings) logger.warn({}, warning)
  const access = await Access.open({ sources: options.passwords, hasProtectedMode: options.hasProtectedMode, logger })
  const tracing = await openTracing(process.env, { ...options, version: VERSION, logger })
  await leaveUnusedCluster(options, logger)
  const storage = await serverStorage(options)
  await runService(NAME, logger, (fail) => {
    const server = new AtlasService({ options, access, storage, logger, raftLogger, tracing, onFatal: fail })
    const apply = (changed: AtlasOptions): void => {
      server.reconfigure(changed)
      ;({ logLevel, logFormat } = changed)
    }
    // The cast is safe: the command line is unchanged, so it still has no flag such as --help.
    const settings = new SettingsReload({ options, load: async () => (await load()) as AtlasOptions, apply, logger })
    return {
      start: () => server.start(),
      stop: () => server.stop().then(() => tracing?.close()),
      reload: () => void Promise.all([settings.run(), access.reload()]),
    }
  })
}

main().catch((error: unknown) => exitWith(NAME, error))
