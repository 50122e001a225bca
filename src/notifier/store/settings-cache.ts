import type { LabeledNode } from '../../base/text/net/node-selector.ts'
import { decryptText, type KeyReader } from '../../store/secrets/records.ts'
import type { NotifierSettings } from '../config/parse.ts'
import { withSelectedHosts } from '../config/rule-selectors.ts'
import type { NotifierStore } from './notifier-store.ts'
import { parseStoredSettings } from './settings-sync.ts'

type SettingsSource = Pick<NotifierStore, 'effectiveSettings'>
type NodeReader = () => Promise<readonly LabeledNode[]>

/** Leaves the local log file as the only receiver. */
function withoutRemoteReceivers({ syslogServer: _, ...settings }: NotifierSettings): NotifierSettings {
  return { ...settings, integrations: [] }
}

/** Holds the parsed settings, with their label selectors resolved. */
export class SettingsCache {
  private latest:
    | { readonly text: string; readonly settings: NotifierSettings; readonly turn: number }
    | undefined
  private turns = 0
  private readonly readKey: KeyReader

  constructor(readKey: KeyReader) {
    this.readKey = readKey
  }

  get current(): NotifierSettings | undefined {
    return this.latest?.settings
  }

  /** Loads the settings even if they are unchanged, because the labels may have changed. */
  async load(store: SettingsSource, readNodes: NodeReader): Promise<NotifierSettings> {
    const { text, isDrill } = await store.effectiveSettings()
    const turn = ++this.turns
    const stored = await parseStoredSettings(decryptText(this.readKey, 'settings', text))
    const settings = await withSelectedHosts(isDrill ? withoutRemoteReceivers(stored) : stored, readNodes)
    // A slow load must not undo a later one.
    if (!this.latest || turn > this.latest.turn) this.latest = { text, settings, turn }
    return this.latest.settings
  }

  /** Picks up a change before a routing decision, so that a silence holds as soon as it is confirmed. */
  async refresh(store: SettingsSource, readNodes: NodeReader): Promise<void> {
    if (!this.latest || (await store.effectiveSettings()).text === this.latest.text) return
    // Notifications go on under the previous settings, and the notifier's poll reports the error.
    await this.load(store, readNodes).catch(() => {})
  }
}
