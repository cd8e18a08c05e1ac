// Runs atlasctl's admin commands against a cluster over HTTP, and formats the responses.
import type { OperatorCommand } from '../config/operator-options.js'
import { StartError } from '../config/usage-error.js'
import { formatAddress } from '../config/values.js'
import { oneLine } from '../log/one-line.js'
import { AdminClient } from './admin-client.js'
import { clusterState } from './cluster-status.js'
import { firstReachable, examine } from './doctor.js'
import { askFor, askForNodes } from './node-response.js'
import { findingsText, membersText, statusText } from './status-text.js'

/**
 * Runs an admin command. Throws StartError.
 * @param signal - aborts the wait for the response; a requested change continues, and the error says so
 * @returns the output, and whether the cluster is healthy
 */
export async function runOperatorCommand(
  command: OperatorCommand,
  signal?: AbortSignal,
): Promise<{ text: string; isHealthy: boolean }> {
  try {
    return await execute(command, signal)
  } catch (error) {
    if (signal?.aborted !== true) throw error
    const reason = signal.reason instanceof Error ? signal.reason.message : 'interrupted'
    throw new StartError(`${reason}: ${interruptNotice(command)}`, { cause: error })
  }
}

/**
 * Describes what may still happen after an interrupt, because the cluster finishes a change even if the client
 * disconnects.
 */
function interruptNotice(command: OperatorCommand): string {
  const addr = `--addr ${formatAddress(command.node)}`
  switch (command.command) {
    case 'status':
    case 'doctor':
    case 'members list':
      return 'nothing was changed'
    case 'members add':
      return (
        `the cluster is still adding ${command.id}; see npx atlasctl members list ${addr}, ` +
        `or cancel it: npx atlasctl members remove ${command.id} ${addr}`
      )
    default:
      return `the request may still take effect: see npx atlasctl status ${addr}`
  }
}

async function execute(
  command: OperatorCommand,
  signal: AbortSignal | undefined,
): Promise<{ text: string; isHealthy: boolean }> {
  const client = await AdminClient.open(command)
  switch (command.command) {
    case 'status':
      return clusterState(client, command.resp).then((state) => ({
        text: statusText(state, command.output),
        isHealthy: state.problems.length === 0,
      }))
    case 'doctor':
      return doctor(client, command)
    case 'members list':
      return { text: membersText(await askForNodes(client, { signal }), command.output), isHealthy: true }
    case 'members add': {
      const { id, address, suffrage } = command
      await askFor(
        client,
        { method: 'POST', path: '/admin/nodes', field: 'id' },
        { body: { id, address, suffrage }, signal },
      )
      return done(`${id} is a ${suffrage}`)
    }
    case 'members update': {
      const { id, address } = command
      await askFor(client, { method: 'PATCH', path: pathOf(id), field: 'id' }, { body: { address }, signal })
      return done(`${id} is at ${address}`)
    }
    case 'members remove':
      await askFor(
        client,
        { method: 'DELETE', path: `${pathOf(command.id)}${command.force ? '?force=true' : ''}`, field: 'removed' },
        { signal },
      )
      return done(`${command.id} is no longer a member: stop it if it runs`)
    case 'members promote':
      await askFor(client, { method: 'POST', path: `${pathOf(command.id)}/promote`, field: 'id' }, { signal })
      return done(`${command.id} is a voter`)
    case 'members demote':
      await askFor(client, { method: 'POST', path: `${pathOf(command.id)}/demote`, field: 'id' }, { signal })
      return done(`${command.id} is a learner`)
    case 'transfer-leader': {
      const body = command.id === null ? {} : { to: command.id }
      const { leader } = await askFor(
        client,
        { method: 'POST', path: '/admin/transfer', field: 'leader' },
        { body, signal },
      )
      return done(`${leader ?? command.id ?? 'another node'} leads`)
    }
    case 'snapshot': {
      const { index } = await askFor(client, { method: 'POST', path: '/admin/snapshot', field: 'index' }, { signal })
      return done(`the state of index ${index} is saved`)
    }
  }
}

async function doctor(
  client: AdminClient,
  command: Extract<OperatorCommand, { readonly command: 'doctor' }>,
): Promise<{ text: string; isHealthy: boolean }> {
  const named = [command.node, ...(command.others ?? [])] as const
  const node = await firstReachable(client, named)
  const others = named.filter((each) => each !== node)
  const { findings, isHealthy } = await examine(await AdminClient.open({ ...command, node }), others)
  return { text: findingsText(findings, command.output), isHealthy }
}

function pathOf(id: string): string {
  return `/admin/nodes/${encodeURIComponent(id)}`
}

function done(text: string): { readonly text: string; readonly isHealthy: true } {
  return { text: oneLine(text), isHealthy: true }
}
