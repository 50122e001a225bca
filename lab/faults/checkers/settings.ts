import type { CommandOutput } from '../../cluster/run-cli.ts'

/** Runs `netq` on the server with this address. */
type NetqRunner = (server: string, ...words: string[]) => Promise<CommandOutput>

/** Adds and deletes API tokens, which no spool resends, and verifies the changes reported as saved. */
export class SettingsChecker {
  private readonly netq: NetqRunner
  /** The tokens that must exist or must not, with a description of the command that said so. */
  private readonly expected = new Map<string, { readonly exists: boolean; readonly origin: string }>()
  /** Tokens of earlier rounds. Deleting them keeps the number below the limit. */
  private deletable: string[] = []
  private added = 0

  constructor(netq: NetqRunner) {
    this.netq = netq
  }

  get hasSavedChanges(): boolean {
    return this.expected.size > 0
  }

  /** Adds a token, and deletes one of an earlier round. */
  async change(server: string): Promise<void> {
    const old = this.deletable.shift()
    if (old !== undefined) await this.save(server, 'del', old)
    await this.save(server, 'add', `token${++this.added}`)
  }

  /** Compares each server's tokens with the saved changes. @returns what differs, or undefined */
  async findLoss(servers: readonly string[]): Promise<string | undefined> {
    const expected = [...this.expected]
    let names: string[] = []
    for (const server of servers) {
      const { out, err, status } = await this.netq(server, 'show', 'api-token', 'json')
      if (status !== 0) return `${server} does not list the tokens: ${`${err}${out}`.trim()}`
      names = out.match(/\btoken\d+\b/g) ?? []
      const lost = expected.filter(([name, { exists }]) => names.includes(name) !== exists)
      if (lost.length > 0) return `${server} has lost: ${lost.map(([, { origin }]) => origin).join(', ')}`
    }
    this.deletable = names
    return undefined
  }

  private async save(server: string, verb: 'add' | 'del', name: string): Promise<void> {
    if (await this.isStandalone(server)) return
    // A command that fails may or may not have made its change.
    this.expected.delete(name)
    const { status } = await this.netq(server, verb, 'api-token', name)
    const origin = `${verb} api-token ${name} (saved on ${server} at ${new Date().toISOString()})`
    if (status === 0 && !(await this.isStandalone(server)))
      this.expected.set(name, { exists: verb === 'add', origin })
  }

  /** A server that has just been replaced saves settings in a store of its own. */
  private async isStandalone(server: string): Promise<boolean> {
    const { out } = await this.netq(server, 'config', 'ts', 'show', 'server', 'json')
    return (JSON.parse(out || '{}') as { servers?: readonly unknown[] }).servers?.length === 1
  }
}
