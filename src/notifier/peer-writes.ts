import { z } from 'zod'
import { type ClusterView, HEALTH_PORT } from '../contracts/protocol/local-api.ts'
import type { Logger } from '../platform/log.ts'
import { fetchProbeStatus } from '../platform/net/health-client.ts'
import { NotifierStateFile } from './state-file.ts'

const PROBE_TIMEOUT_MS = 1000
const peersSchema = z.array(z.union([z.ipv4(), z.ipv6()])).max(10)

/** Asks the other members whether writes succeed, for a notifier whose own server cannot tell. */
export class PeerWriteProbe {
  private readonly file: NotifierStateFile<readonly string[]>
  private readonly port: number
  private peers: readonly string[]

  /** @param path where the addresses are saved, for a notifier that starts while cts-auth is down */
  constructor(path: string, log: Logger, port = HEALTH_PORT) {
    this.file = new NotifierStateFile(path, log)
    this.port = port
    this.peers = peersSchema.safeParse(this.file.read()).data ?? []
  }

  /** Resolves once the addresses are saved. */
  get written(): Promise<void> {
    return this.file.written
  }

  updatePeers({ formed, self, servers }: ClusterView): void {
    this.peers = formed ? servers.map(({ server }) => server).filter((server) => server !== self) : []
    this.file.write(this.peers.length > 0 ? this.peers : undefined)
  }

  /**
   * True if a master accepts writes and a replica receives them. A master alone proves nothing: a reinstalled
   * member is the master of a store that is not the cluster's.
   */
  async confirmWrites(): Promise<boolean> {
    const passesAnywhere = async (path: string) =>
      (await Promise.all(this.peers.map((host) => this.fetchProbe(host, path)))).includes(true)
    return (await Promise.all(['/primary', '/replica'].map(passesAnywhere))).every(Boolean)
  }

  private async fetchProbe(host: string, path: string): Promise<boolean> {
    return (await fetchProbeStatus({ host, port: this.port, path }, PROBE_TIMEOUT_MS)) === 200
  }
}
