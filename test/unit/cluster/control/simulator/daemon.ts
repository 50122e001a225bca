import type { ServiceName } from '../../../../../src/base/platform/daemon/supervisor.ts'
import { resolvePaths } from '../../../../../src/base/platform/paths.ts'
import { ClusterKeyStore } from '../../../../../src/cluster/control/act/cluster-key-store.ts'
import { ActionExecutor } from '../../../../../src/cluster/control/act/executor.ts'
import { KeyRotator } from '../../../../../src/cluster/control/act/key-rotator.ts'
import { ClusterController } from '../../../../../src/cluster/control/controller.ts'
import type { ControlEnvironment } from '../../../../../src/cluster/control/environment.ts'
import type { LocalProbeResult } from '../../../../../src/cluster/control/observe/local-probe.ts'
import { ClusterState } from '../../../../../src/cluster/peers/cluster-state.ts'
import { COMMAND_TIMEOUT_MS, connectRemote, FakeAdminConnections } from './fake-connections.ts'
import { createFakeKeyFiles, createFakeRedisFiles, createFakeStateDisk } from './fake-files.ts'
import { FakeMasterLossDetector, FakePeerClient, FakeRelay, probePath } from './fake-peers.ts'
import { FakeProcess } from './fake-process.ts'
import type { ModelServer } from './server.ts'

const PATHS = resolvePaths('/simulated')
const SERVICE_START_MS = 30

/** One run of cts-auth: the product's controller, executor, key rotator and state, in a fake environment. */
export class SimulatedDaemon {
  readonly process: FakeProcess
  readonly state: ClusterState
  readonly keys: ClusterKeyStore
  readonly executor: ActionExecutor
  readonly controller: ClusterController
  readonly relay = new FakeRelay()
  masterLoss!: FakeMasterLossDetector

  constructor(server: ModelServer) {
    const { ip, world, disk } = server
    const process = new FakeProcess(server)
    this.process = process
    const state = new ClusterState(PATHS, createFakeStateDisk(process, PATHS))
    state.load()
    const keys = new ClusterKeyStore(createFakeKeyFiles(process))
    const record = (line: string) => process.isAlive && world.record(`${ip} ${line}`)
    const logError = (line: string) =>
      line.startsWith('internal error') && process.isAlive ? world.fault(`${ip} ${line}`) : record(line)
    const log = { debug: record, info: record, warning: record, error: logError }
    const shared = { ...this.createEnvironment(), state, log }
    const executor = new ActionExecutor({ ...shared, paths: PATHS, address: ip, keys, outdated: [] })
    const rotator = new KeyRotator({
      ...shared,
      keys,
      evict: (removedServers) => executor.membership.evictRemovedServers(removedServers),
      audit: () => {},
    })
    this.state = state
    this.keys = keys
    this.executor = executor
    this.controller = new ClusterController({
      ...shared,
      self: ip,
      version: '',
      certificates: { fingerprint: disk.identity },
      executor,
      rotator,
      listener: { onObserved: () => {}, onRoundEnd: () => {} },
      extraFields: () => ({}),
      decide: world.decide,
    })
    this.controller.start()
  }

  private createEnvironment(): ControlEnvironment {
    const { process } = this
    const { server } = process
    const control = (verb: 'start' | 'stop') => async (name: ServiceName) => {
      await process.sleep(SERVICE_START_MS)
      if (server[verb](name as 'redis' | 'sentinel')) process.completeStep(`${verb} ${name}`)
    }
    return {
      clock: process,
      randomHex: (bytes) => server.world.randomHex(bytes),
      services: { start: control('start'), stop: control('stop') },
      local: new FakeAdminConnections(process),
      peers: new FakePeerClient(this),
      files: createFakeRedisFiles(process),
      housekeeping: { memoryUsage: undefined, run: async () => ({ log: 0, stats: 0 }) },
      connectRemote: (options) => connectRemote(process, options),
      relay: this.relay,
      probePath: (ip, port) => probePath(process, ip, port),
      probeLocal: (prefix) => this.probe(prefix),
      createMasterLossDetector: ({ onLost }) => {
        this.masterLoss = new FakeMasterLossDetector(server, onLost)
        return this.masterLoss
      },
    }
  }

  private async probe(prefix: string): Promise<LocalProbeResult> {
    const { world, redis, sentinel, disk } = this.process.server
    const result: { -readonly [K in keyof LocalProbeResult]: LocalProbeResult[K] } = {}
    if (sentinel) result.sentinel = sentinel.report(world)
    if (redis?.answers(world.now))
      result.redis = {
        ...redis.report(world.now, prefix),
        engine: disk.engine,
        monitored: { hosts: 0, devices: 0 },
      }
    else if (redis) {
      await this.process.sleep(COMMAND_TIMEOUT_MS)
      result.redisProblem = 'redis is running, but the status check failed'
    }
    return result
  }
}
