// `helios-raft/bullmq`: BullMQ on the processes of a cluster, without Redis.
export { bullmqBackend } from './backend.js'
