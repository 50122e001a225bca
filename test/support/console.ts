import { join } from 'node:path'
import type { Browser, Locator, Page } from 'playwright-core'
import { onTestFinished } from 'vitest'
import { installFakePam, PASSWORD } from '../../lab/cluster/fake-pam.ts'
import type { LabServer } from '../../lab/cluster/server.ts'
import { createLabAgent } from '../../lab/cluster/synthetic-agent.ts'
import { logIn, openBrowser, openPage } from '../../lab/util/browser.ts'
import { CONSOLE_PORT } from '../../src/model/protocol/console.ts'
import type { Row, Table } from '../../src/tables/core/table.ts'
import { hasBrowser, lifeOf } from './browser.ts'
import { TestCluster } from './cluster.ts'

/** Three servers with their consoles, where every account has PASSWORD, and a browser. */
export class Consoles {
  private made: TestCluster | undefined
  private browser: Browser | undefined

  get cluster(): TestCluster {
    this.made ??= new TestCluster()
    return this.made
  }

  /** Does nothing where there is no browser. */
  async start(): Promise<void> {
    if (!hasBrowser) return
    for (const server of this.cluster.servers) {
      installFakePam(PASSWORD, server.paths)
      server.startsNetqdOnDemand = false
      server.extras = ['netq-gui']
    }
    await this.cluster.form()
    await this.cluster.prioritizeRedis()
    this.browser = await openBrowser(join(this.cluster.folder, 'browser'))
  }

  async end(): Promise<void> {
    await this.browser?.close()
    await this.made?.end()
  }

  /** An agent that has found these rows, and nothing else, until the test ends. */
  agent(host: string, table: Table, rows: readonly Row[]): void {
    const { cluster } = this
    const whole = rows.map((row) =>
      Object.fromEntries(table.fields.map((field) => [field, row[field] ?? null])),
    )
    const agent = createLabAgent({
      host,
      root: join(cluster.folder, 'agents', host),
      servers: cluster.addresses,
      heartbeatMs: 1000,
      createSource: (onRows) => {
        const readAll = () => onRows(table, whole)
        return { start: readAll, readAll, stop: async () => {} }
      },
      observer: cluster.history.watch(host),
    })
    agent.start()
    onTestFinished(() => agent.stop())
  }

  /** A page of this server until the test ends, and what goes wrong in it. */
  async visit(server: LabServer): Promise<{ page: Page; errors: string[] }> {
    const visited = await openPage(this.browser!, consoleOf(server))
    // Each asks once a second.
    onTestFinished(async ({ task }) => {
      const [error] = task.result?.errors ?? []
      if (error) error.message += `\nThe page of ${server.name}: ${await lifeOf(visited.page)}.`
      await visited.page.context().close()
    })
    return visited
  }

  /** The same for somebody who is logged in. */
  async visitor(server: LabServer, user = 'root'): Promise<{ page: Page; errors: string[] }> {
    const visited = await this.visit(server)
    await logIn(visited.page, user, PASSWORD)
    await visited.page.getByRole('button', { name: 'Log out' }).waitFor()
    return visited
  }
}

export const consoleOf = ({ address }: LabServer) => `https://${address}:${CONSOLE_PORT}`

/** What the page says of each server: its address, its role and how it is. */
export async function serversOn(page: Page): Promise<string[]> {
  const cards = await page.getByRole('list', { name: 'Servers' }).getByRole('listitem').all()
  const said = (card: Locator) =>
    Promise.all(['h2', '.role', '.state'].map((part) => card.locator(part).first().textContent()))
  return Promise.all(cards.map(async (card) => (await said(card)).map((text) => text?.trim()).join(' ')))
}
