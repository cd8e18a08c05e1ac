// Declares and documents the `RaftNode` methods that change the membership. running.ts explains how the API reference
// is generated from these interfaces.
import type { Configuration, MemberSpec, NodeId } from '../../core/types.js'
import type { CallOptions, MembershipOptions } from '../options/call-options.js'
import type { MemberUpdate } from '../options/member-spec.js'

/**
 * Change the members
 *
 * These calls work on any node; only `transferLeadership` needs the leader. The cluster makes one membership change at a time. Each call resolves with the
 * new configuration once that is committed, or immediately if there is nothing to change. They have no deadline unless you set one.
 */
export interface Members {
  /**
   * Adds a member. It joins as a learner, which has no vote, and becomes a voter when it has applied the log and its state has
   * agreed with the voters'. Start the new node without `bootstrap`, before this call or soon after it. If it never responds, stalls or
   * differs, or if the call ends first, it stays a learner: `promote` it later.
   * @param member - its id, the address at which the others reach it, and `suffrage: 'learner'` if it should never vote
   * @throws RaftError RAFT_CONFIGURATION_PENDING (another change is in progress), RAFT_INVALID_CONFIGURATION (no voter would be left, an id
   *   is listed twice, an address is wrong, or too few voters could be reached), RAFT_IDENTITY (the id is a member with a different store),
   *   RAFT_TIMEOUT (the deadline passed, or the member didn't apply the log), RAFT_DIVERGED (its state differs), RAFT_ABORTED (also if
   *   another call removes or demotes a member that this one waits for),
   *   RAFT_TRANSFERRING, RAFT_INVALID_OPTION, RAFT_NOT_MEMBER, RAFT_STOPPED
   * @example
   * await newNode('d').start()
   * const { members } = await node.addMember({ id: 'd', address: 'd' })
   * console.log(members.map(({ id, suffrage }) => `${id}: ${suffrage}`).at(-1)) // d: voter
   */
  addMember(member: MemberSpec, options?: MembershipOptions): Promise<Configuration>

  /**
   * Changes the address or the metadata of a member. The member keeps its store and its vote.
   *
   * The leader usually records a member's new address by itself. It doesn't while that member leads or still answers at the old address,
   * nor if the change would replace a host name with an IP address, or a network address with a loopback address.
   * @throws RaftError as `addMember`
   * @example
   * const { members } = await node.updateMember('b', { metadata: { zone: 'north' } })
   * console.log(members.find(({ id }) => id === 'b').metadata) // { zone: 'north' }
   */
  updateMember(id: NodeId, changes: MemberUpdate, options?: CallOptions): Promise<Configuration>

  /**
   * Gives a learner a vote, once it has applied the log and its state has agreed with the voters'.
   * @throws RaftError as `addMember`
   * @example
   * await node.demote('c')
   * const { members } = await node.promote('c')
   * console.log(members.find(({ id }) => id === 'c').suffrage) // voter
   */
  promote(id: NodeId, options?: MembershipOptions): Promise<Configuration>

  /**
   * Removes a member's vote: it becomes a learner, which still receives the log and serves reads. A demoted leader then transfers leadership.
   * @throws RaftError as `addMember`
   * @example
   * const { members } = await node.demote('c')
   * console.log(members.find(({ id }) => id === 'c').suffrage) // learner
   */
  demote(id: NodeId, options?: MembershipOptions): Promise<Configuration>

  /**
   * Removes a member. Stop its node afterwards: it refuses everything but local reads with RAFT_NOT_MEMBER. You can remove the leader, too:
   * it leads until the change is committed, then transfers leadership.
   * @throws RaftError as `addMember`
   * @example
   * const { members } = await node.removeMember('c')
   * console.log(members.map(({ id }) => id)) // [ 'a', 'b' ]
   */
  removeMember(id: NodeId, options?: MembershipOptions): Promise<Configuration>

  /**
   * Sets the members to exactly these nodes in one step, so you can replace a dead node with a new one without ever being short of a vote.
   * New voters first apply the log, and their states must agree with the voters'.
   * @throws RaftError as `addMember`
   * @example
   * await newNode('d').start()
   * const { members } = await node.changeMembership(['a', 'b', 'd'].map((id) => ({ id, address: id })))
   * console.log(members.map(({ id }) => id)) // [ 'a', 'b', 'd' ]
   */
  changeMembership(members: readonly MemberSpec[], options?: MembershipOptions): Promise<Configuration>

  /**
   * Asks to be added to the cluster again, as `join` does on first start. Use it on a node that was removed, or may
   * have been removed while it was offline. The node keeps its data. Until it is a member, it contacts the addresses in
   * `join` and those of the members it knows, and requests the settings in `joinAs`. Returns immediately, and is a
   * no-op on a member that is in contact with its leader.
   * @throws RaftError RAFT_STOPPED
   * @example
   * const d = newNode('d')
   * await d.start()
   * await node.addMember({ id: 'd', address: 'd' })
   * await d.removeMember('d')
   * d.rejoin()
   * console.log((await d.waitFor(({ suffrage }) => suffrage === 'voter')).suffrage) // voter
   */
  rejoin(): void

  /**
   * Transfers leadership to another voter, and resolves when that voter has become the leader. Call it on the leader.
   * First the voter's log is brought up to date; meanwhile proposals wait, each subject to its own deadline. If the
   * transfer takes longer than an election timeout, the leader gives up and remains the leader.
   * @param to - id of the voter, which takes over even if its state machine is stalled or behind, and may then pass
   *   leadership on. If omitted, the voters heard from recently are asked one after another, beginning with those that
   *   keep up and have disk space. A voter that is stalled or behind then takes over only if no other voter accepts in time.
   *   One that was chosen for its disk space may get only half an election timeout, and then the transfer begins again with another
   * @throws RaftError RAFT_NOT_LEADER, RAFT_TRANSFERRING (another transfer is in progress), RAFT_TIMEOUT (the transfer was abandoned; if
   *   the outcome is `unknown`, `to` may still win), RAFT_LEADERSHIP_LOST (a third node won), RAFT_INVALID_OPTION (`to` isn't a voter, or
   *   this node is the only one), RAFT_ABORTED, RAFT_STOPPED
   * @example
   * await node.transferLeadership('b')
   * console.log(node.isLeader, node.leader.id) // false b
   */
  transferLeadership(to?: NodeId, options?: CallOptions): Promise<void>
}
