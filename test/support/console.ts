import { join } from 'node:path'
import type { Browser, Locator, Page } from 'playwright-core'
import { onTestFinished } from 'vitest'
import { installFakePam, PASSWORD } from '../../lab/cluster/fake-pam.ts'
import type { LabServer } from '../../lab/cluster/server.ts'
import { createLabAgent } from '../../lab/cluster/synthetic-agent.ts'
import { logIn, openBrowser, openPage, type WatchedPage } from '../../lab/util/browser.ts'
import { CONSOLE_PORT } from '../../src/protocol/console/console-api.ts'
import type { Row, Table } from '../../src/tables/core/table.ts'
import { diagnosePage, hasBrowser } from './browser.ts'
import { TestCluster } from './cluster.ts'
import { setReaders } from './readers.ts'

/** A cluster with consoles, and a browser. Every account's password is PASSWORD, and `nobody` is a reader. */
export class TestConsoles {
  private testCluster: TestCluster | undefined
  private browser: Browser | undefined
  private readonly size: 1 | 3

  constructor(size: 1 | 3 = 3) {
    this.size = size
  }

  get cluster(): TestCluster {
    this.testCluster ??= new TestCluster(this.size)
    return this.testCluster
  }

  /** Does nothing if no browser is installed. */
  async start(): Promise<void> {
    if (!hasBrowser) return
    for (const server of this.cluster.servers) {
      installFakePam(PASSWORD, server.paths)
      setReaders(server.paths, 'nobody')
      server.startsNetqdOnDemand = false
      server.extras = ['netq-gui']
    }
    await this.cluster.form()
    await this.cluster.prioritizeRedis()
    this.browser = await openBrowser(join(this.cluster.folder, 'browser'))
  }

  async end(): Promise<void> {
    await this.browser?.close()
    await this.testCluster?.end()
  }

  /** Runs an agent that reports only these rows, until the test ends. */
  startAgent(host: string, table: Table, rows: readonly Row[]): void {
    const { cluster } = this
    const fullRows = rows.map((row) =>
      Object.fromEntries(table.fields.map((field) => [field, row[field] ?? null])),
    )
    const agent = createLabAgent({
      host,
      root: join(cluster.folder, 'agents', host),
      servers: cluster.addresses,
      heartbeatMs: 1000,
      createSource: ({ onRows }) => {
        const readAll = () => onRows(table, fullRows)
        return { start: readAll, readAll, stop: async () => {} }
      },
      observer: cluster.history.watch(host),
    })
    agent.start()
    onTestFinished(() => agent.stop())
  }

  /** Opens the server's console until the test ends, and collects the page's errors. */
  async open(server: LabServer, path = '/'): Promise<WatchedPage> {
    const opened = await openPage(this.browser!, toConsoleUrl(server), path)
    // Close the page, because it polls every second.
    onTestFinished(async ({ task }) => {
      const [error] = task.result?.errors ?? []
      if (error) error.message += `\nThe page of ${server.name}: ${await diagnosePage(opened.page)}.`
      await opened.page.context().close()
    })
    return opened
  }

  /** Opens a page of the server's console, and logs in. */
  async openLoggedIn(server: LabServer, { user = 'root', path = '/cluster' } = {}): Promise<WatchedPage> {
    const opened = await this.open(server, path)
    await logIn(opened.page, user, PASSWORD)
    await opened.page.getByRole('button', { name: 'Log out' }).waitFor()
    return opened
  }
}

export const toConsoleUrl = ({ address }: LabServer) => `https://${address}:${CONSOLE_PORT}`

/** Reads the address, role and status from each server card. */
export async function readServerCards(page: Page): Promise<string[]> {
  const cards = await page.getByRole('list', { name: 'Servers' }).getByRole('listitem').all()
  const readCard = (card: Locator) =>
    Promise.all(['h2', '.role', '.state'].map((selector) => card.locator(selector).first().textContent()))
  return Promise.all(cards.map(async (card) => (await readCard(card)).map((text) => text?.trim()).join(' ')))
}
