import { truncatePrintable } from '../../base/text/format/table.ts'
import {
  FINDING_STATUSES,
  type FindingStatus,
  type GateFinding,
  type GateReport,
  type GateSection,
  SECTION_NAMES,
  type SectionName,
} from '../../protocol/change-gate/report.ts'

/** Reports are kept in the store's memory. */
const MAX_LISTED_PER_SECTION = 50
const MAX_CHARS_PER_SECTION = 10_000
const MAX_TEXT_CHARS = 400

export type FindingSubject = Pick<GateFinding, 'kind' | 'hostname' | 'what' | 'detail'>

/** Counts every finding, and lists the worst of each section. */
export class ReportBuilder {
  private readonly groups = new Map<string, { count: number; readonly listed: GateFinding[] }>()

  add(
    section: SectionName,
    status: FindingStatus,
    { kind, hostname, what, detail }: FindingSubject,
    note = '',
  ): void {
    const group = this.getGroup(section, status)
    if (++group.count > MAX_LISTED_PER_SECTION) return
    const shorten = (text: string) => truncatePrintable(text, MAX_TEXT_CHARS)
    group.listed.push({
      section,
      status,
      kind,
      hostname: shorten(hostname),
      what: shorten(what),
      detail: shorten(detail),
      note,
    })
  }

  /** @param excuse why the finding is expected, if it is */
  addUnlessExpected(
    section: SectionName,
    status: FindingStatus,
    subject: FindingSubject,
    excuse: string | undefined,
  ): void {
    this.add(section, excuse === undefined ? status : 'expected', subject, excuse)
  }

  build(time: number, unmatched: readonly string[]): GateReport {
    // To have found nothing then proves nothing, in any section.
    const isBlind =
      this.getGroup('settling', 'unknown').count + this.getGroup('coverage', 'unknown').count > 0
    const sections = SECTION_NAMES.map((section): GateSection => {
      const [failed = 0, unknown = 0, expected = 0, noted = 0] = FINDING_STATUSES.map(
        (status) => this.getGroup(section, status).count,
      )
      const verdict = failed > 0 ? 'failed' : unknown > 0 || isBlind ? 'unknown' : 'passed'
      return { section, verdict, failed, unknown, expected, noted }
    })
    const worst = (['failed', 'unknown'] as const).find((wanted) =>
      sections.some(({ verdict }) => verdict === wanted),
    )
    const findings = SECTION_NAMES.flatMap((section) => this.listWorst(section))
    return { verdict: worst ?? 'passed', time, sections, findings, unmatched }
  }

  private listWorst(section: SectionName): GateFinding[] {
    let chars = 0
    return FINDING_STATUSES.flatMap((status) => this.getGroup(section, status).listed).filter(
      (finding, i) => {
        chars += JSON.stringify(finding).length
        return i < MAX_LISTED_PER_SECTION && chars <= MAX_CHARS_PER_SECTION
      },
    )
  }

  private getGroup(section: SectionName, status: FindingStatus) {
    const key = `${section} ${status}`
    if (!this.groups.has(key)) this.groups.set(key, { count: 0, listed: [] })
    return this.groups.get(key)!
  }
}
