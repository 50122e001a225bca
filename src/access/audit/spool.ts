import { randomBytes } from 'node:crypto'
import { z } from 'zod'
import { quarantineFile, readFileIfExists, replaceFile } from '../../base/platform/files.ts'
import { errorMessage, type Logger } from '../../base/platform/log.ts'
import { type SpooledAuditEntry, spooledAuditEntrySchema } from '../../protocol/access/audit.ts'
import {
  type AuditCategory,
  type AuditEntry,
  classifyAuditEntry,
} from '../../protocol/access/audit-events.ts'
import { parseJsonWithSchema } from '../../protocol/values/schemas.ts'

/** The file is rewritten for each entry, so it has to stay small. */
const MAX_SPOOLED_ENTRIES: Readonly<Record<AuditCategory, number>> = {
  change: 5000,
  access: 2000,
  denial: 1000,
}

const spoolFileSchema = z.object({ entries: z.array(spooledAuditEntrySchema), dropped: z.int().min(0) })

/** Holds this server's entries on disk until the cluster has stored them. */
export class AuditSpool {
  private readonly path: string
  private readonly log: Logger
  /** New for each process, so that no sequence number is reused after a lost write or on a cloned disk. */
  private readonly sender = randomBytes(8).toString('hex')
  private sequence = 0
  private spooled: SpooledAuditEntry[] = []
  private dropped = 0
  private isSaveFailing = false
  private isSaveScheduled = false

  constructor(path: string, log: Logger) {
    this.path = path
    this.log = log
    try {
      const text = readFileIfExists(path)
      if (text === undefined) return
      const file = parseJsonWithSchema(spoolFileSchema, text, 'invalid content')
      this.spooled = file.entries
      this.dropped = file.dropped
    } catch (error) {
      log.error(`cannot read ${path}: ${errorMessage(error)}. It was moved to ${quarantineFile(path)}`)
      this.dropped = 1
    }
  }

  /** Oldest first. */
  get entries(): readonly SpooledAuditEntry[] {
    return this.spooled
  }

  /** Appends an entry. If its category is full, the oldest entry of that category is dropped. */
  add(entry: AuditEntry): void {
    const category = classifyAuditEntry(entry)
    const similar = this.spooled.filter((spooled) => spooled.category === category)
    if (similar.length >= MAX_SPOOLED_ENTRIES[category]) {
      this.spooled.splice(this.spooled.indexOf(similar[0]!), 1)
      this.dropped++
    }
    this.spooled.push({
      sender: this.sender,
      sequence: ++this.sequence,
      category,
      text: JSON.stringify(entry),
    })
    this.scheduleSave()
  }

  remove(delivered: readonly SpooledAuditEntry[]): void {
    this.spooled = this.spooled.filter((entry) => !delivered.includes(entry))
    this.scheduleSave()
  }

  /** Returns the number of entries lost since the last call. An unreadable file counts as one. */
  takeDroppedCount(): number {
    const { dropped } = this
    this.dropped = 0
    return dropped
  }

  /** Saves before anything else can happen, but only once for entries that are added together. */
  private scheduleSave(): void {
    if (this.isSaveScheduled) return
    this.isSaveScheduled = true
    queueMicrotask(() => {
      this.isSaveScheduled = false
      this.save()
    })
  }

  /** A full disk must not stop the commands that repair it, so the entries are then held in memory. */
  private save(): void {
    try {
      replaceFile(this.path, JSON.stringify({ entries: this.spooled, dropped: this.dropped }), 0o600)
      this.isSaveFailing = false
    } catch (error) {
      if (!this.isSaveFailing)
        this.log.error(`cannot write ${this.path}; audit entries are held in memory: ${errorMessage(error)}`)
      this.isSaveFailing = true
    }
  }
}
