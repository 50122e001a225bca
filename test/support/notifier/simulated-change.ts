import { EVALUATE_CHANGE_QUERY } from '../../../src/protocol/query/specs.ts'
import { readDeclaredAddresses } from '../../../src/query/change-gate/declared-addresses.ts'
import { executeRemovalEdit } from '../../../src/query/change-gate/removal-edit.ts'
import { executeBaselineEdit } from '../../../src/query/checks/baseline-handler.ts'

const NAME = 'work'

/** Fakes what cts-auth stores for changes and acceptances, in the server of `simulateCluster`. */
export function simulateChanges({ server }) {
  const { store, alertStore } = server
  const remove = (name) => {
    alertStore.acceptances = alertStore.acceptances.filter((one) => one.name !== name)
  }
  const add = (name, selector) => {
    remove(name)
    alertStore.acceptances.push({ name, by: 'noc', created: store.now, selector })
  }
  const editBaseline = async (args) => {
    const execute = 'change' in args ? executeRemovalEdit : executeBaselineEdit
    const { body } = await execute({ args }, server.createSources({ question: '' }), store.now)
    const { edit } = JSON.parse(body)
    if (edit) store.applyBaselineEdit(edit)
  }
  const declare = async (expect, reader) =>
    add('change', {
      kind: 'change',
      change: NAME,
      expect,
      addresses: await readDeclaredAddresses(reader, expect),
    })
  return {
    editBaseline,
    async begin(nodes, expect = []) {
      const time = store.now
      server.plannedChange = { name: NAME, by: 'noc', created: time, time, nodes, expect, ignore: [] }
      await declare(expect, store)
      await server.wait(5000)
    },
    /** Resolves to the report. The caller then ends the silence. */
    async end(more = []) {
      const since = store.now
      const expect = [...server.plannedChange.expect, ...more]
      await declare(expect, server.history.openAt(server.plannedChange.time, since))
      await server.wait(30_000)
      const request = { name: NAME, expect, since, deliveredAt: since, settleMs: 20_000, isFinal: true }
      const query = { question: EVALUATE_CHANGE_QUERY, args: { request: JSON.stringify(request) } }
      const { report, removal } = await server.query(query)
      if (removal) {
        add('removal', { kind: 'removal', change: NAME, ...removal, time: report.time })
        await editBaseline({ change: 'change', name: 'removal' })
      }
      remove('change')
      return report
    },
    async unaccept(name) {
      await editBaseline({ undo: name })
      remove(name)
    },
  }
}
