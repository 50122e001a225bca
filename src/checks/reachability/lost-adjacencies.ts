import { type ExpectedAdjacency, listLostAdjacencies } from '../../network/expectations/adjacencies.ts'
import { Baseline, formatLossId } from '../../network/expectations/baseline.ts'
import type { AdjacencySource } from '../../network/expectations/routing-ports.ts'
import type { PartialTableLoader } from '../../network/state/network-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import type { Row } from '../../tables/core/table.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'

export const LOSS_ID_COLUMN = { lossId: 'Loss ID' }

export const addBaseline: PartialTableLoader = async (snapshot, selector) =>
  snapshot.with({ baseline: await selector.readBaseline() })

interface LostAdjacencyOptions {
  /** Selects the rows that count as checked. */
  where?(row: Row): boolean
  /** Defaults to the interface. */
  toSubject?(adjacency: ExpectedAdjacency, snapshot: NetworkState): TestFinding['about']
  /** Returns true if another test of the check already fails for the loss. */
  isReported?(adjacency: ExpectedAdjacency, snapshot: NetworkState): boolean
}

/** Creates the test that every adjacency in the baseline is up, unless its link is down. */
export function createLostAdjacencyTest(
  source: AdjacencySource,
  options: LostAdjacencyOptions = {},
): CheckTest {
  const { where = () => true, toSubject = (lost) => ({ interface: lost.interface }), isReported } = options
  return {
    name: 'Lost Neighbors',
    needs: [source.table],
    selectRows: addBaseline,
    createEvaluator(snapshot) {
      const baseline = Baseline.of(snapshot.baseline)
      return (hostname) => {
        const lost = listLostAdjacencies(snapshot, baseline, source, hostname).filter(
          (adjacency) => !isReported?.(adjacency, snapshot),
        )
        // Both levels of an IS-IS neighbor are one loss.
        const groups = Map.groupBy(lost, (adjacency) => `${adjacency.interface} ${adjacency.id}`)
        const findings = [...groups.values()].map((group) => toFinding(group, toSubject(group[0]!, snapshot)))
        const rows = snapshot.rows(source.table, hostname) ?? []
        return { checked: Math.max(rows.filter(({ row }) => where(row)).length, findings.length), findings }
      }
    },
  }
}

function toFinding(group: readonly ExpectedAdjacency[], about: TestFinding['about']): TestFinding {
  const { hostname, id, peer } = group[0]!
  const protocols = group.map(({ protocol }) => protocol).sort()
  const keys = group.map(({ key }) => key.text).sort()
  return {
    verdict: 'failed',
    about: { ...about, lossId: formatLossId(keys.join()) },
    reason: `lost the ${protocols.join(' and ')} neighbor ${peer ? `${peer} (${id})` : id} while the link is up`,
    ...(peer !== undefined && { peer }),
    listLosses: () => group.map(({ key }) => [key, [hostname]]),
  }
}

/** Describes how to accept the failures that have a Loss ID. */
export function listLossWarnings(failed: readonly TestFinding[]): QueryWarning[] {
  const losses = failed.filter(({ about }) => about.lossId !== undefined).length
  return losses > 0 ? [queryWarnings.create('losses', { losses })] : []
}
