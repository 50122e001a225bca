import type { PlannedChange } from '../protocol/change-gate/change.ts'
import type { NotifierApiDeps } from './api.ts'
import {
  appendSilence,
  type RawNotifierSections,
  removeSilences,
  requireSilenceLimit,
} from './config/silence-edits.ts'
import { buildNodeRule } from './config/silence-requests.ts'

/** Leaves the operator time to shut the machine down, and to decommission its host. */
const REPLACED_SERVER_SILENCE_MS = 3_600_000

/** Keeps one silence per planned change. */
export class ChangeWindowEditor {
  private readonly deps: NotifierApiDeps

  constructor(deps: NotifierApiDeps) {
    this.deps = deps
  }

  async open(change: PlannedChange, until: number): Promise<void> {
    const rule = buildNodeRule(change.nodes!, undefined, await this.deps.local.reader().agents())
    const { name, by } = change
    const silence = { rule, until, change: name, comment: `until netq change end ${name}`, by }
    await this.deps.editSettings((sections, _, settledNow) => {
      removeSilence(sections, change)
      appendSilence(sections, silence, Date.now(), settledNow)
      requireSilenceLimit(sections)
    })
  }

  async openForReplacedServer(host: string, server: string): Promise<void> {
    const rule = buildNodeRule(host, undefined, await this.deps.local.reader().agents())
    const comment = `server ${server} was replaced; to remove its host: netq decommission ${host}`
    const until = Date.now() + REPLACED_SERVER_SILENCE_MS
    await this.deps.editSettings((sections, _, settledNow) => {
      appendSilence(sections, { rule, until, comment, by: 'netq' }, Date.now(), settledNow)
      requireSilenceLimit(sections)
    })
  }

  async close(change: PlannedChange): Promise<void> {
    if (change.hasSilence) await this.deps.editSettings((sections) => removeSilence(sections, change))
  }
}

function removeSilence(sections: RawNotifierSections, change: PlannedChange): void {
  removeSilences(sections, (entry) => entry.change === change.name)
}
