import { onTestFinished } from 'vitest'
import { SimulatedServer } from '../../../lab/random/server/simulated-server.ts'
import { batchLineEncoders } from '../../../src/protocol/core/batch.ts'
import { toAlertEvent, toCorrectionEvent } from '../../../src/protocol/events/alert-event.ts'
import { executeBaselineEdit } from '../../../src/query/checks/baseline-handler.ts'
import { executeSuppressionMatch } from '../../../src/query/checks/suppression-query.ts'
import { formatRowKey } from '../../../src/tables/core/table.ts'
import { tables } from '../../../src/tables/index.ts'
import { buildAlertAcceptance } from '../acceptances.ts'
import { NOW } from '../query/fake-reader.ts'

/** Returns what the agents would send to get from the rows of a store to those of a fake network. */
function toReports(network, store) {
  const listLines = (host, table) => {
    const old = store?.getTable(host, table.name) ?? new Map()
    const own = network.rows(table.name).filter(({ hostname }) => hostname === host)
    const rows = new Map(own.map(({ row }) => [formatRowKey(table, row), JSON.stringify(row)]))
    return [...new Set([...old.keys(), ...rows.keys()])].flatMap((key) => {
      if (!rows.has(key)) return batchLineEncoders.delete(table.name, key)
      return rows.get(key) === old.get(key)?.row ? [] : batchLineEncoders.put(table.name, key, rows.get(key))
    })
  }
  const reports = [...network.agents.keys()].map((host) => [
    host,
    { lines: tables.flatMap((table) => listLines(host, table)) },
  ])
  return Object.fromEntries(reports.filter(([, { lines }]) => lines.length > 0))
}

/** The lab's simulated server over a fake network whose baseline it has learned, with its notifications. */
export async function simulateCluster(network) {
  const server = await SimulatedServer.start({ recordedAt: NOW, healthy: { reports: toReports(network) } })
  onTestFinished(() => server.stop())
  const { store, alertStore } = server
  const pages = []
  const resolutions = []
  const corrections = []
  const save = alertStore.save.bind(alertStore)
  alertStore.save = (previous, next, status) => {
    for (const [id, alert] of next.state.alerts) {
      const change = [previous.state.alerts.get(id), alert, store.now]
      const event = toAlertEvent(...change)
      if (event && !event.alert.silenced) (event.recovers ? resolutions : pages).push(event)
      corrections.push(...[toCorrectionEvent(...change) ?? []].flat())
    }
    return save(previous, next, status)
  }
  const acknowledgments = new Map()
  alertStore.readAcknowledged = async () => acknowledgments
  const editBaseline = async (args) => {
    const { body } = await executeBaselineEdit({ args }, server.createSources({ question: '' }), store.now)
    const { edit } = JSON.parse(body)
    if (edit) store.applyBaselineEdit(edit)
  }
  await server.wait(140_000)
  return {
    server,
    pages,
    resolutions,
    corrections,
    async change(next, seconds) {
      await server.receive(toReports(next, store))
      await server.wait(1000 * seconds)
    },
    /** Keeps exactly these nodes silenced. */
    silence(...hostnames) {
      const settings = server.engine.deps.getSettings()
      const silences = hostnames.map((hostname) => ({ name: hostname, rule: { hostname }, until: Infinity }))
      server.engine.deps.getSettings = () => ({ ...settings, silences })
    },
    /** As `netq add suppression`. Returns the record. */
    async suppress(name, pattern, forMs) {
      const selector = { kind: 'pattern', ...pattern }
      const args = { selector: JSON.stringify(selector) }
      const { body } = await executeSuppressionMatch(
        { args },
        server.createSources({ question: '' }),
        store.now,
      )
      const extent = forMs ? { until: store.now + forMs } : JSON.parse(body)
      const record = { name, created: store.now, by: 'noc on 10.0.0.1', selector, ...extent }
      alertStore.acceptances.push(record)
      await server.wait(15_000)
      return record
    },
    /** As `netq accept alert`. */
    async accept(id) {
      await editBaseline({ alert: id, name: `alert-${id}` })
      alertStore.acceptances.push(buildAlertAcceptance(id, alertStore.saved.state.alerts.get(id)))
      await server.wait(15_000)
    },
    /** As `netq unaccept`. */
    async unaccept(name) {
      await editBaseline({ undo: name })
      alertStore.acceptances = alertStore.acceptances.filter((one) => one.name !== name)
    },
    acknowledge: (id) => acknowledgments.set(id, { user: 'noc on 10.0.0.1', time: store.now }),
    /** The next step begins from what was stored, as on a new master. */
    failOver: () => server.engine.stop(),
  }
}
