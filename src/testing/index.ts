// `helios-raft/testing`: the project's own test tools, for testing applications built on it.
export type { ClusterOptions, ClusterShape, Fault, FaultKind, FaultPlan } from './cluster/fault-plan.js'
export type { Action, SimulationOptions, SimulationReport, WorkloadStep } from './simulate/report.js'
export type { CallAction, CallArbitraries, CallOf, GeneratedCall } from './base/calls.js'
export { SimulationFailure } from './simulate/failure.js'
export type { AnyStateMachine, CommandOf, ResultOf } from '../interfaces/state-machine-types.js'
export type { Operation } from './linearizability/operation.js'
export {
  type CasInput,
  checkLinearizability,
  type CounterInput,
  type Effect,
  type KvInput,
  type KvOutput,
  type LinearizabilityFailure,
  type LinearizabilityModel,
  type LinearizabilityResult,
  type ListAppendInput,
  type LockInput,
  type LockOutput,
  models,
  type RegisterInput,
  type TtlKvInput,
} from './linearizability/index.js'
export { type FlightRecorder, flightRecorder, type FlightRecorderOptions } from './flight/flight-recorder.js'
export type { ClusterMoment, NodeMoment } from './simulate/cluster-moment.js'
export {
  type ClusterInvariant,
  electionSafety,
  leaderAppendOnly,
  leaderCompleteness,
  logMatching,
  stateMachineSafety,
} from './simulate/cluster-invariants.js'
export { simulate } from './simulate/simulate.js'
export { ManualClock, type TaskScheduler } from './suites/manual-clock.js'
export {
  modelCheck,
  type ModelCheckFeature,
  type ModelCheckOptions,
  type ModelCheckResult,
} from './model-checker/index.js'
export { type LiveNode, SimulatedCluster, type SimulatedClusterOptions } from './simulate/simulated-cluster.js'
export { arbCluster, type ClusterConstraints } from './property/arb-cluster.js'
export { arbFaultPlan, type FaultPlanConstraints } from './property/arb-fault-plan.js'
export { arbWorkload, type WorkloadConstraints } from './property/arb-workload.js'
export { raftCommands, type RaftCommandsOptions } from './property/raft-commands.js'
export { replay } from './flight/replay.js'
export type { ReplayedStep, ReplayOptions, ReplayResult } from './flight/replayed-status.js'
export type { Run, StoreFactory } from './suites/conformance.js'
export { testLogStore } from './suites/log-store-suite.js'
export { testSnapshotStore } from './suites/snapshot-store-suite.js'
export { type StateMachineTest, testStateMachine } from './suites/state-machine-suite.js'
export { testTransport } from './suites/transport-suite.js'
export type { TransportFactory } from './suites/transport-fixture.js'
