import { errorMessage } from '../base/platform/log.ts'
import type { PollableNode } from './discovery/containerlab.ts'
import type { PrivateNetwork } from './server/private-network.ts'
import type { ServerCommandRunner } from './server/server-commands.ts'
import { TcpRelay } from './server/tcp-relay.ts'

const SSH_PORT = 22
const HTTPS_PORT = 443
/** A virtual machine takes minutes to boot, and refused logins must not lock its account. */
const RETRY_INTERVAL_MS = 60_000

interface DeviceEnrollerDeps {
  readonly network: PrivateNetwork
  readonly run: ServerCommandRunner
  readonly report: (line: string) => void
}

interface Attempt {
  readonly containerId: string
  readonly retryAt: number
  readonly problem?: string
}

/** Has the server poll each node that has a driver, once the user has added a credential of that name. */
export class DeviceEnroller {
  private readonly deps: DeviceEnrollerDeps
  private readonly relays = new Map<string, TcpRelay>()
  private readonly attempts = new Map<string, Attempt>()
  private nodes: readonly PollableNode[] = []

  constructor(deps: DeviceEnrollerDeps) {
    this.deps = deps
  }

  async update(nodes: readonly PollableNode[], signal: AbortSignal): Promise<void> {
    this.nodes = nodes
    for (const node of nodes) await this.ensureRelay(node)
    const due = nodes.filter(({ name, containerId }) => {
      const attempt = this.attempts.get(name)
      return attempt?.containerId !== containerId || attempt.retryAt <= performance.now()
    })
    if (due.length === 0) return
    const { credentials } = JSON.parse(await this.deps.run('show', 'credentials', 'json')) as {
      credentials: { name: string }[]
    }
    for (const node of due)
      if (!signal.aborted && credentials.some(({ name }) => name === node.driver)) await this.add(node)
  }

  close(): void {
    for (const relay of this.relays.values()) relay.close()
  }

  /** Gives the private network the node's address, for the one port that its driver uses. */
  private async ensureRelay({ address, driver }: PollableNode): Promise<void> {
    const { network } = this.deps
    const port = driver === 'eos' ? HTTPS_PORT : SSH_PORT
    const key = `${address}:${port}`
    if (this.relays.has(key)) return
    // Docker gives the address of a removed node to the next container, which must not get the password.
    const isCurrent = () => this.nodes.some((node) => node.address === address && node.driver === driver)
    const relay = new TcpRelay(() => (isCurrent() ? network.connectFromHost(address, port) : undefined))
    network.addAddress(address)
    await relay.listen(address, port)
    this.relays.set(key, relay)
  }

  private async add({ name, address, driver, containerId }: PollableNode): Promise<void> {
    const { run, report } = this.deps
    const previous = this.attempts.get(name)
    try {
      // A new container has a new key, and adding a device again would keep the pin. There may be no device.
      if (previous?.containerId !== containerId) await run('del', 'device', name).catch(() => {})
      // The relay leads only to this container, whose key is new with each deployment.
      await run('add', 'device', address, 'credential', driver, 'driver', driver, 'name', name, 'yes')
      this.attempts.set(name, { containerId, retryAt: Number.POSITIVE_INFINITY })
      report(`${name} is polled with the driver ${driver}.`)
    } catch (error) {
      const problem = errorMessage(error).split('\n')[0]!
      this.attempts.set(name, { containerId, retryAt: performance.now() + RETRY_INTERVAL_MS, problem })
      if (problem !== previous?.problem)
        report(`${name} is not polled yet, and is tried every minute: ${problem}`)
    }
  }
}
