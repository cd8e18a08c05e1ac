// One forbidden import, of a value or a type, for each folder of the node, the test tools, the benchmarks and Atlas KV.
// The linter must reject them all.
import { fileURLToPath } from 'node:url'
import { ESLint } from 'eslint'
import tseslint from 'typescript-eslint'
import { expect, it } from 'vitest'

const root = fileURLToPath(new URL('../..', import.meta.url))
// Files that don't exist have no types.
const untyped = tseslint.configs.disableTypeChecked as ESLint.Options['overrideConfig']
const eslint = new ESLint({ cwd: root, overrideConfig: untyped })

/** The folder of the linted file, its import, and the start of the expected message. */
const REFUSED: readonly (readonly [folder: string, text: string, says: string])[] = [
  [
    'src/node/platform',
    "import { quorumOf } from '../../core/quorum.js'",
    'node/platform must not import core/quorum.ts',
  ],
  ['src/node/rules', "import type { Limits } from '../options/limits.js'", 'node/rules must not import node/options/'],
  ['src/node/options', "import type { Applier } from '../log/applier.js'", 'node/options must not import node/log/'],
  ['src/node/wire', "import type { NodeLog } from '../log/node-log.js'", 'node/wire must not import node/log/'],
  ['src/node/log', "import type { Reads } from '../calls/reads.js'", 'node/log must not import node/calls/'],
  ['src/node/replicated', "import { seed } from '../options/seed.js'", 'node/replicated must not import node/options/'],
  ['src/node/calls', "import { Applier } from '../log/applier.js'", 'node/calls must not import node/log/'],
  [
    'src/node/proposals',
    "import { Applier } from '../log/applier.js'",
    'node/proposals may import only types from node/log/',
  ],
  ['src/node/peers', "import type { Reads } from '../calls/reads.js'", 'node/peers must not import node/calls/'],
  [
    'src/node/sessions',
    "import { Proposals } from '../proposals/proposals.js'",
    'node/sessions may import only types from',
  ],
  [
    'src/node/snapshots',
    "import type { Driver } from '../driver/driver.js'",
    'node/snapshots must not import node/driver/',
  ],
  [
    'src/node/recovery',
    "import type { LogWriter } from '../log/log-writer.js'",
    'node/recovery must not import node/log/',
  ],
  ['src/node/driver', "import { recover } from '../recovery/recovery.js'", 'node/driver may import only types from'],
  ['src/node', "import { TcpTransport } from '../transports/tcp/index.js'", 'node/*.ts must not import transports/'],
  [
    'src/testing/base',
    "import type { Timeline } from '../world/timeline.js'",
    'testing/base must not import testing/world/timeline.ts',
  ],
  [
    'src/testing/world',
    "import type { Trace } from '../trace/trace.js'",
    'testing/world must not import testing/trace/trace.ts',
  ],
  [
    'src/testing/disk',
    "import type { Check } from '../judge/checks.js'",
    'testing/disk must not import testing/checkers/checks.ts',
  ],
  [
    'src/testing/trace',
    "import type { Coverage } from '../judge/coverage.js'",
    'testing/trace must not import testing/checkers/coverage.ts',
  ],
  [
    'src/testing/judge',
    "import type { Cluster } from '../cluster/cluster.js'",
    'testing/judge must not import testing/cluster/cluster.ts',
  ],
  [
    'src/testing/cluster',
    "import type { SwarmSettings } from '../swarm/swarm-settings.js'",
    'testing/cluster must not import testing/swarm/',
  ],
  [
    'src/testing/liveness',
    "import type { Nemesis } from '../swarm/nemesis.js'",
    'testing/liveness must not import tools/src/swarm/nemesis.ts',
  ],
  [
    'src/testing/swarm',
    "import type { SimulationPlan } from '../plan/plan.js'",
    'testing/swarm must not import tools/src/plan/plan.ts',
  ],
  [
    'src/testing/bugs',
    "import { runSeed } from '../sim/run-seed.js'",
    'testing/bugs must not import tools/src/sim/run-seed.ts',
  ],
  ['src/testing/plan', "import { BUGS } from '../bugs/index.js'", 'testing/plan must not import testing/bugs/index.ts'],
  [
    'src/testing/sim',
    "import { simulate } from '../simulate/simulate.js'",
    'testing/sim must not import testing/simulate/simulate.ts',
  ],
  [
    'src/testing/hunt',
    "import type { Cluster } from '../cluster/cluster.js'",
    'testing/hunt must not import testing/cluster/cluster.ts',
  ],
  [
    'src/testing/linearizability',
    "import type { Action } from '../simulate/report.js'",
    'testing/linearizability must not import testing/simulate/report.ts',
  ],
  [
    'src/testing/simulate',
    "import { drawSwarm } from '../swarm/swarm.js'",
    'testing/simulate must not import tools/src/swarm/swarm.ts',
  ],
  [
    'src/testing/property',
    "import { runSeed } from '../sim/run-seed.js'",
    'testing/property must not import tools/src/sim/run-seed.ts',
  ],
  [
    'src/testing/flight',
    "import type { Cluster } from '../cluster/cluster.js'",
    'testing/flight must not import testing/cluster/cluster.ts',
  ],
  [
    'src/testing/model-checker',
    "import { Timeline } from '../world/timeline.js'",
    'testing/model-checker must not import testing/world/timeline.ts',
  ],
  [
    'src/testing/suites',
    "import { VirtualDisk } from '../disk/virtual-disk.js'",
    'testing/suites must not import testing/disk/virtual-disk.ts',
  ],
  [
    'src/testing/crash',
    "import { VirtualFiles } from '../disk/virtual-files.js'",
    'testing/crash must not import testing/disk/virtual-files.ts',
  ],
  ['src/testing', "import { runSeed } from './sim/run-seed.js'", 'testing/*.ts must not import testing/sim/'],
  ['benchmarks/src/base', "import type { Report } from '../report/report.js'", 'base must not import report/report.ts'],
  ['benchmarks/src/report', "import { median } from '../measure/samples.js'", 'report must not import measure/'],
  [
    'benchmarks/src/measure',
    "import { RaftNode } from 'helios-raft'",
    "measure must not import the package 'helios-raft'",
  ],
  ['benchmarks/src/cluster', "import type { Report } from '../report/report.js'", 'cluster must not import report/'],
  ['benchmarks/src/questions', "import { NODES } from '../peers/system.js'", 'questions must not import peers/'],
  ['benchmarks/src/store', "import { Cluster } from '../cluster/cluster.js'", 'store must not import cluster/'],
  [
    'benchmarks/src/peers',
    "import type { OptionsOf } from '../questions/options.js'",
    'peers must not import questions/',
  ],
  ['benchmarks/src', "import { NODES } from './peers/system.js'", '*.ts must not import peers/system.ts'],
  ['examples/atlas-kv/src/log', "import type { FlagSpec } from '../config/flags.js'", 'log must not import config/'],
  [
    'examples/atlas-kv/src/state-machine',
    "import type { Address } from '../config/values.js'",
    'state-machine must not import config/',
  ],
  ['examples/atlas-kv/src/config', "import { VERSION } from '../server/version.js'", 'config must not import server/'],
  [
    'examples/atlas-kv/src/node',
    "import type { Administration } from '../admin/administration.js'",
    'node must not import admin/',
  ],
  [
    'examples/atlas-kv/src/admin',
    "import type { HttpAppOptions } from '../http/app-options.js'",
    'admin must not import http/',
  ],
  ['examples/atlas-kv/src/http', "import { COMMAND_BYTES } from '../resp/limits.js'", 'http must not import resp/'],
  ['examples/atlas-kv/src/resp', "import { Hono } from 'hono'", "resp must not import the package 'hono'"],
  ['examples/atlas-kv/src/server', "import { formatTable } from '../tools/table.js'", 'server must not import tools/'],
  ['examples/atlas-kv/src/tools', "import { exitWith } from '../server/program.js'", 'tools must not import server/'],
  ['examples/atlas-kv/src', "import { renderInfo } from './resp/info.js'", '*.ts must not import resp/'],
]

it.each(REFUSED)('in %s, the linter rejects %s', async (folder, text, says) => {
  const [result] = await eslint.lintText(`${text}\n`, { filePath: `${root}${folder}/bad.ts` })
  const messages = (result?.messages ?? []).map(({ ruleId, message }) => `${ruleId}: ${message}`)
  expect(messages.join('\n')).toContain(`helios/layers: ${says}`)
})
