// A Socket.IO server process for socket-io.long.test.ts. After a `doom` event, it kills itself when another server asks
// for its sockets.
import { createServer } from 'node:http'
import { consoleLogger } from 'helios-raft'
import { openCluster, socketIoAdapter } from 'helios-raft/cluster'
import { Server } from 'socket.io'
import { ClusterAdapterWithHeartbeat } from 'socket.io-adapter'

const { place, heartbeats } = JSON.parse(process.argv[2])
const cluster = await openCluster({ ...place, node: { logger: consoleLogger('silent') } })
const http = createServer()
const io = new Server(http, { adapter: socketIoAdapter(cluster, ClusterAdapterWithHeartbeat, heartbeats) })
io.on('connection', (socket) => {
  socket.on('doom', (done) => {
    socket.data = { toJSON: () => process.kill(process.pid, 'SIGKILL') }
    done()
  })
})
http.listen(0, '127.0.0.1', () => process.send(http.address().port))
process.on('disconnect', () => process.exit())
