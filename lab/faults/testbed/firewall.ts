import { execFileSync } from 'node:child_process'
import type { LabNetwork } from '../../cluster/netns.ts'

/** nftables rules for the packets that hosts of the lab network receive from other hosts. */
export class Firewall {
  private readonly network: LabNetwork
  /** The host of each table. Each rule has its own table, because faults overlap. */
  private readonly tables = new Map<string, string>()
  private rules = 0

  constructor(network: LabNetwork) {
    this.network = network
  }

  /**
   * @param rule matches and a verdict, such as `tcp dport 6379 drop`
   * @returns a function that removes the rule
   */
  add(address: string, rule: string): () => void {
    const table = `fault${++this.rules}`
    this.runNft(
      address,
      `add table inet ${table}`,
      `add chain inet ${table} in { type filter hook input priority -300; }`,
      `add rule inet ${table} in iifname eth0 ${rule}`,
    )
    this.tables.set(table, address)
    return () => this.remove(table)
  }

  clear(): void {
    for (const table of this.tables.keys()) this.remove(table)
  }

  private remove(table: string): void {
    const address = this.tables.get(table)
    if (address !== undefined) this.runNft(address, `delete table inet ${table}`)
    this.tables.delete(table)
  }

  private runNft(address: string, ...commands: string[]): void {
    const [command = '', ...args] = [...this.network.inside(address), 'nft', commands.join('; ')]
    execFileSync(command, args, { stdio: 'pipe' })
  }
}
