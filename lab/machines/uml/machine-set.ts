import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { UmlMachine } from './machine.ts'

/** The telemetry servers of the NetQ HA guide. */
export const SERVERS = [
  { name: 'ts01', address: '10.0.0.5' },
  { name: 'ts02', address: '10.0.0.6' },
  { name: 'ts03', address: '10.0.0.7' },
] as const

/** Three User-mode Linux guests on an isolated bridge, with one tap each. */
export class UmlMachineSet {
  readonly machines: readonly UmlMachine[]
  private readonly namespace: string
  private readonly onExit = () => this.remove()

  /**
   * @param namespace the network namespace to create
   * @param folder directory of their disks
   * @param image see ensureUmlImage
   */
  constructor(namespace: string, folder: string, image: string) {
    this.namespace = namespace
    const inside = ['nsenter', `--net=/run/netns/${namespace}`]
    this.machines = SERVERS.map(
      ({ name, address }) =>
        new UmlMachine({
          name,
          address,
          image,
          hosts: SERVERS,
          folder: join(folder, name),
          tap: { inside, name },
        }),
    )
  }

  /** Creates the network. Needs root. */
  create(): void {
    process.on('exit', this.onExit)
    ip('netns', 'add', this.namespace)
    const on = (...words: string[]) => ip('-n', this.namespace, ...words)
    on('link', 'add', 'br0', 'type', 'bridge')
    on('link', 'set', 'br0', 'up')
    for (const { name } of SERVERS) {
      on('tuntap', 'add', name, 'mode', 'tap')
      on('link', 'set', name, 'master', 'br0', 'up')
    }
  }

  getMachine(name: string): UmlMachine | undefined {
    return this.machines.find((machine) => machine.name === name)
  }

  remove(): void {
    process.off('exit', this.onExit)
    for (const machine of this.machines) machine.remove()
    if (existsSync(`/run/netns/${this.namespace}`)) ip('netns', 'delete', this.namespace)
  }
}

/** Has a timeout, because a device that is still in use blocks `ip`. */
const ip = (...words: string[]) => execFileSync('ip', words, { timeout: 60_000 })
