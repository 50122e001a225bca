import { truncatePrintable } from '../../base/text/format/table.ts'
import type { Diagnosis } from '../../protocol/alerts/diagnosis.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import {
  connectionLimitTable,
  KERNEL_TABLES,
  type KernelTableName,
  kernelLimitTable,
} from '../../tables/l3/limit.ts'
import { toFinding } from '../engine/row-tests.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'

const MAX_SHOWN_RULE_CHARS = 120

/** Fails a kernel table that is full or nearly so, and a connection limit that drops packets. */
export const limitsTest: CheckTest = {
  name: 'Limits',
  needs: [],
  isLocal: true,
  createEvaluator: (snapshot) => (hostname) => {
    const findings = [
      ...(snapshot.rows(kernelLimitTable, hostname) ?? []).flatMap(judgeKernelTable),
      ...(snapshot.rows(connectionLimitTable, hostname) ?? []).map(judgeConnectionLimit),
    ]
    // Without current rows, the alerts stay as they are.
    const unread = [kernelLimitTable, connectionLimitTable].filter(
      (table) => !snapshot.rows(table, hostname) && snapshot.getLastKnownRows(table, hostname).length > 0,
    )
    if (unread.length > 0) findings.push(toFinding({ unknown: 'its limits cannot be read at present' }))
    return { checked: findings.length, findings }
  },
}

function judgeKernelTable({ hostname, row, agentTime }: StoredRow): TestFinding | [] {
  // A later agent may watch further tables.
  if (!Object.hasOwn(KERNEL_TABLES, String(row.name))) return []
  const { title, sysctl } = KERNEL_TABLES[row.name as KernelTableName]
  const isFull = row.state === 'full'
  const problem = `the ${title} table of ${hostname} is ${isFull ? 'full' : 'nearly full'}`
  const diagnosis: Diagnosis = {
    kind: 'drop',
    object: `limit ${row.name}`,
    title: `${problem} (${sysctl})`,
    signatures: [`limit ${row.name}`],
    ...(isFull && { isLimitReached: true }),
  }
  const reason = `${problem}${isFull ? ' and drops packets' : ''}: ${sysctl} is ${Number(row.size)}`
  return toFailure(reason, agentTime, `${row.name} ${isFull ? 'full' : 'nearly full'}`, diagnosis)
}

function judgeConnectionLimit({ hostname, row, agentTime }: StoredRow): TestFinding {
  const chain = truncatePrintable(String(row.chain))
  const place = `rule ${Number(row.position)} of ${chain}`
  const rule = truncatePrintable(String(row.rule), MAX_SHOWN_RULE_CHARS)
  if (row.state !== 'dropping') {
    const reason = `no counter shows whether the connection limit in ${place} drops packets: ${rule}`
    return { verdict: 'unknown', isAdvisory: true, about: { example: place }, reason }
  }
  // A limit for each client is meant to be hit by one that misbehaves.
  const problem = row.isPerClient
    ? `a client has reached its connection limit on ${hostname}`
    : `${hostname} has reached its connection limit`
  const object = `limit ${row.kind} ${chain} ${rule}`
  const diagnosis: Diagnosis = {
    kind: 'drop',
    object,
    title: `${problem} (${place})`,
    signatures: [object],
    ...(!row.isPerClient && { isLimitReached: true }),
  }
  return toFailure(`${problem}, and ${place} drops packets: ${rule}`, agentTime, object, diagnosis)
}

function toFailure(reason: string, since: number, subject: string, diagnosis: Diagnosis): TestFinding {
  const severity = diagnosis.isLimitReached ? 'ERROR' : 'WARNING'
  return { verdict: 'failed', about: {}, reason, since, listParts: () => [{ subject, severity, diagnosis }] }
}
