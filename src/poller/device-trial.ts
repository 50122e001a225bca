import { errorMessage } from '../base/platform/log.ts'
import { truncatePrintable } from '../base/text/format/table.ts'
import { LoginRefusedError, type PollResult } from '../collect/driver.ts'
import { testProfiles } from '../collect/snmp/profile-report.ts'
import { ProfileSet } from '../collect/snmp/profiles/profile-set.ts'
import { MAX_REASON_CHARS } from '../protocol/poller/poll-status.ts'
import { isSnmpLogin } from '../settings/devices/credential.ts'
import {
  type DeviceTestRequest,
  type DeviceTestResult,
  type ProfileReport,
  TEST_DEVICE_TIMEOUT_MS,
} from '../settings/devices/poller-api.ts'
import { getTableTitle, queryableTableTitles } from '../tables/index.ts'
import { runBoundedPoll } from './bounded-poll.ts'
import type { SessionOpener } from './drivers.ts'
import { SnmpClient } from './snmp/client.ts'

/** Leaves time for the reply. */
const MAX_TEST_MS = TEST_DEVICE_TIMEOUT_MS - 5000
const MAX_TEXT_CHARS = 300

/** Polls both scopes once, with one login. With `identifiesOnly`, it stops before the login. */
export async function testDevice(
  { identifiesOnly, profiles, ...device }: DeviceTestRequest,
  openSession: SessionOpener,
): Promise<DeviceTestResult> {
  let identified: DeviceTestResult | undefined
  const onIdentified = (fingerprint: string | undefined) => {
    identified = { state: 'identified', fingerprint }
  }
  const profileSet = new ProfileSet(profiles)
  const session = openSession({
    ...device,
    getProfiles: () => profileSet,
    ...(identifiesOnly && { onIdentified }),
  })
  const deadline = performance.now() + MAX_TEST_MS
  try {
    const state = await runBoundedPoll(session, 'state', MAX_TEST_MS)
    // A device with very large tables is still worth adding.
    const rest = await runBoundedPoll(session, 'tables', deadline - performance.now()).catch(errorMessage)
    return summarize(state, rest)
  } catch (error) {
    if (identified) return identified
    const reason = truncatePrintable(errorMessage(error), MAX_REASON_CHARS)
    return { state: error instanceof LoginRefusedError ? 'login-refused' : 'unreachable', reason }
  } finally {
    session.close()
  }
}

export async function testProfilesOnDevice({
  endpoint,
  login,
  profiles = {},
}: DeviceTestRequest): Promise<ProfileReport> {
  if (!isSnmpLogin(login)) throw new Error('it is not read by SNMP')
  const client = new SnmpClient(endpoint, login)
  return testProfiles(client, profiles).finally(() => client.close())
}

/** @param rest the `tables` poll, or why it failed */
function summarize(state: PollResult, rest: PollResult | string): DeviceTestResult {
  const rows: Record<string, number> = {}
  const unreadable: Record<string, string> = {}
  const shorten = (text: string | undefined) => text && truncatePrintable(text, MAX_TEXT_CHARS)
  for (const [table, reading] of [...state.tables, ...(typeof rest === 'string' ? [] : rest.tables)]) {
    const title = getTableTitle(table.name)
    if (reading.state === 'unreadable') unreadable[title] = shorten(reading.reason)!
    else if (reading.state === 'read' && table.shows.length > 0)
      rows[title] = (rows[title] ?? 0) + reading.rows.length
  }
  if (typeof rest === 'string') unreadable['other tables'] = shorten(rest)!
  const isMissing = (title: string) => typeof rest !== 'string' && !(title in rows || title in unreadable)
  return {
    state: 'ok',
    systemName: shorten(state.systemName),
    description: shorten(state.description),
    rows,
    unreadable,
    notProvided: queryableTableTitles.filter(isMissing),
  }
}
