import { servicesTable } from '../../tables/host/services.ts'
import { toFinding } from './row-tests.ts'
import type { CheckTest } from './types.ts'

/**
 * Makes a test unknown on a node where one of these daemons has crashed. Its rows are gone, which would look
 * like a node that does not use the protocol. The check must read `services`, whose event raises the alert.
 */
export function requireDaemons(daemons: readonly string[], test: CheckTest): CheckTest {
  return {
    ...test,
    createEvaluator(snapshot, hostnames) {
      const evaluateHost = test.createEvaluator(snapshot, hostnames)
      return (hostname) => {
        const outcome = evaluateHost(hostname)
        const crashed = (snapshot.rows(servicesTable, hostname) ?? []).flatMap(({ row }) =>
          // FRR numbers the instances of a daemon: `ospfd-1`.
          row.status === 'fail' && row.enabled && daemons.includes(String(row.service).split('-')[0]!)
            ? toFinding({ unknown: `${row.service} has crashed` })
            : [],
        )
        return crashed.length > 0 ? { ...outcome, findings: [...outcome.findings, ...crashed] } : outcome
      }
    },
  }
}
