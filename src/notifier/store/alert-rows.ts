import type { StoredAlert } from '../../protocol/alerts/alert.ts'
import type { NotifierStore } from './notifier-store.ts'

/** Reads the rows of the alerts, and returns the same array until one of them changes. */
export class AlertRowReader {
  private latest: { readonly version: string; readonly rows: Promise<readonly StoredAlert[]> } | undefined

  async read(store: NotifierStore): Promise<readonly StoredAlert[]> {
    const version = await store.readAlertsVersion()
    const reading = this.latest?.version === version ? this.latest : { version, rows: store.readAlertRows() }
    this.latest = reading
    try {
      return await reading.rows
    } catch (error) {
      if (this.latest === reading) this.latest = undefined
      throw error
    }
  }
}
