// Serves the status page of a RaftNode, with the statuses of the other members. The page has no authentication.
import { createServer } from 'node:http'
import { statusPage } from 'helios-raft/status-page'

/** @param pages - each member's page URL, by id */
export function servePage(node, pages) {
  const others = ({ members, signal }) =>
    members.map(async ({ id }) => {
      const answer = await fetch(pages[id], { headers: { Accept: 'application/json' }, signal })
      return answer.json()
    })
  return createServer(statusPage(node, { others })).listen(new URL(pages[node.id]).port, '127.0.0.1')
}
