import {
  defineVtySource,
  type JsonObject,
  POLL_AFTER_CONFIG_CHANGE,
  POLL_AFTER_LINK_CHANGE,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { vrrpTable } from '../../../tables/routing/vrrp.ts'
import { parseOptionalFrrResponses } from '../core/frr.ts'
import { toValidObject, unexpectedOutputError } from '../core/json.ts'
import { getNumber, getObject, getString, getStringList } from '../core/json-getters.ts'
import { defineLinuxTable, type LinuxTableDefinition, whenAllSilent } from '../core/linux-table.ts'
import { parseEachEntry } from '../core/skipped-entries.ts'
import { KeepalivedParser, keepalivedSource } from './keepalived.ts'

/** vrrpd raises and lowers a macvlan interface with each change of state. */
const vrrpdSource = defineVtySource('vrrpd', 'show vrrp json', {
  ...POLL_AFTER_LINK_CHANGE,
  ...POLL_AFTER_CONFIG_CHANGE,
})

export function createLinuxVrrpTable(): LinuxTableDefinition {
  const keepalived = new KeepalivedParser()
  return defineLinuxTable(vrrpTable, {
    sources: [vrrpdSource, keepalivedSource],
    findUnanswered: whenAllSilent('vrrp'),
    parse: ([vrrpdOutput, keepalivedOutput]) => [
      ...parseVrrpdRouters(vrrpdOutput),
      ...keepalived.parse(keepalivedOutput),
    ],
  })
}

function parseVrrpdRouters(output: string | undefined): Row[] {
  return parseOptionalFrrResponses(output, vrrpdSource).flatMap((response) => {
    if (!Array.isArray(response.value))
      throw unexpectedOutputError(vrrpdSource, 'expected a JSON array of virtual routers')
    const daemon = response.qualifyDaemon('vrrpd')
    return parseEachEntry(response.value, (entry) =>
      toFamilyRows(toValidObject(entry, vrrpdSource, ['interface']), daemon),
    ).flat()
  })
}

/** vrrpd lists both families of each router, even one without addresses. It reports no VRF. */
function toFamilyRows(item: JsonObject, daemon: string): Row[] {
  return ['v4', 'v6'].flatMap((version) => {
    const router = getObject(item, version)
    const addresses = getStringList(router, 'addresses')
    if (addresses.length === 0) return []
    const status = getString(router, 'status')?.toLowerCase()
    const idleState = item.shutdown === true ? 'shutdown' : 'fault'
    return {
      interface: getString(item, 'interface')!,
      vrid: getNumber(item, 'vrid') ?? null,
      family: `ip${version}`,
      daemon,
      vrf: null,
      name: null,
      state: status === 'master' || status === 'backup' ? status : idleState,
      priority: getNumber(router, 'effectivePriority') ?? getNumber(item, 'priority') ?? null,
      addresses,
      interval: getNumber(item, 'advertisementInterval') ?? null,
    }
  })
}
