// Shorthands for the commands of `cluster.queue`. All use the queue `q` unless they name another.
import { bytes, StateReplica } from './state-replica.js'

export class QueueReplica extends StateReplica {
  get table() {
    return this.state.parts.queues.table('q')!
  }

  do(type: string, more: object = {}, process = 1): any {
    return this.send('queues', { type, queue: 'q', ...more }, process)
  }

  put(id: string | undefined, more: object = {}): any {
    return this.do('add', { id, data: bytes(1), ...more })
  }

  room(room: number, more: object = {}, process = 1): any {
    return this.do('room', { worker: 1, room, ...more }, process)
  }

  get(id: string) {
    return this.table?.jobs.get(id)
  }

  end(id: string, how: string, more: object = {}): any {
    return this.do('finish', { id, token: this.get(id)?.run?.token, how, ...more })
  }

  /** Returns the comma-separated ids of the jobs that a process is running. */
  running(process = 1): string {
    return this.state.parts.queues
      .jobsOf(process)
      .map(({ id }) => id)
      .join()
  }
}
