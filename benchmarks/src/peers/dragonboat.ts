// dragonboat with its Tan log, and the load in the leader's process, like ours.
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePorts } from '../../../test/support/free-addresses.js'
import { goProgram, measureIn } from './go-programs.js'
import { startPrograms } from './program-group.js'
import { NODES, type System, type SystemOptions } from './system.js'

/** By default, dragonboat refuses more than 2,048 waiting proposals. */
const SOFT_SETTINGS = { IncomingProposalQueueLength: 16_384 }

export function startDragonboat(place: SystemOptions, extraArgs: readonly string[] = []): Promise<System> {
  return startPrograms(place, async (group) => {
    const addresses = (await freePorts(NODES)).map((port) => `127.0.0.1:${port}`).join(',')
    // dragonboat reads these settings only from a file in its working directory.
    const cwd = group.directory('settings')
    writeFileSync(join(cwd, 'dragonboat-soft-settings.json'), JSON.stringify(SOFT_SETTINGS))
    const start = async (id: number) => {
      const args = [`-id=${id}`, `-addresses=${addresses}`, `-directory=${group.directory(`member-${id}`)}`]
      const member = group.start({ command: goProgram('dragonboat'), args: [...args, ...extraArgs], cwd })
      await member.nextLine()
      return member
    }
    const [leader] = await Promise.all([start(0), start(1), start(2)])
    return { measure: measureIn(leader) }
  })
}
