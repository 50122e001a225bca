import assert from 'node:assert/strict'
import type { OutageJson } from '../../../src/protocol/outages/outage-json.ts'
import type { LabCluster } from '../../cluster/cluster.ts'
import { expectSuccess } from '../../cluster/form.ts'
import type { LabServer } from '../../cluster/server.ts'
import { until } from '../../util/until.ts'
import type { Progress } from '../progress.ts'

const MTU_CAUSE = 'link swp51: mtu: 9216 -> 1400'
const OUTAGE_CAUSE = 'link vni10: state: up -> down'

interface AlertJson {
  readonly id: string
  readonly cause: { readonly text: string } | null
}

/**
 * `--check` with `--ha` or `--recorded`: asks what the demo suggests, once the recording has been replayed.
 * Rejects at the first answer that is wrong.
 */
export async function checkRecordedDemo(cluster: LabCluster, progress: Progress): Promise<void> {
  const [first] = cluster.servers as [LabServer]
  const read = createReader(cluster, first)
  const alertId = await progress.step('an alert names the changed MTU as its cause', () => findMtuAlert(read))
  await progress.step('the outage is recorded with its cause', () => checkOutage(read))
  if (cluster.servers.length > 1) await checkFailover(cluster, progress, alertId)
  process.stdout.write(`The demo works (${progress.elapsed()}).\n`)
}

type Reader = <Result>(command: string) => Promise<Result>

/** Returns a function that runs a query on this server. A negative result is an answer too. */
function createReader(cluster: LabCluster, { name }: LabServer): Reader {
  return async (command) => {
    const { out, err, status } = await cluster.netq(name, ...command.split(' '), 'json')
    if (status !== 0 && status !== 1) throw new Error(`netq ${command} on ${name}: ${(err || out).trim()}`)
    return JSON.parse(out)
  }
}

async function findMtuAlert(read: Reader): Promise<string> {
  const { alerts } = await read<{ alerts: AlertJson[] }>('show alerts firing')
  const alert = alerts.find(({ cause }) => cause?.text.includes(MTU_CAUSE))
  assert(alert, `no firing alert has the cause "${MTU_CAUSE}"`)
  return alert.id
}

async function checkOutage(read: Reader): Promise<void> {
  const { outages } = await read<{ outages: OutageJson[] }>('show outages between healthy and now')
  assert(
    outages.some(({ state, cause }) => state === 'ended' && cause?.text.includes(OUTAGE_CAUSE)),
    `no ended outage has the cause "${OUTAGE_CAUSE}"`,
  )
  const { verdict } = await read<{ verdict: string }>('trace 172.16.10.101 from server03 around outage')
  assert(verdict === 'dropped', `the trace during the outage is ${verdict}, not dropped`)
}

async function checkFailover(cluster: LabCluster, progress: Progress, alertId: string): Promise<void> {
  const former = await cluster.master()
  const survivor = cluster.servers.find((server) => server !== former)!
  const readFormer = createReader(cluster, former)
  const readSurvivor = createReader(cluster, survivor)
  const addSnapshot = ({ name }: LabServer, snapshot: string) =>
    expectSuccess(cluster.netq(name, 'add', 'snapshot', snapshot))
  const agents = await listFreshAgents(readFormer)
  await addSnapshot(former, 'before')

  await progress.step(`the master (${former.name}) is killed and another server takes over`, async () => {
    await former.kill()
    await until(
      'there is a new master',
      async () => ![undefined, former].includes(await cluster.findMaster()),
    )
    await addSnapshot(survivor, 'after')
  })
  await progress.step(`${agents.length} agents are fresh, and the same alert is open`, () =>
    until('the survivors have the agents and the alert', async () => {
      assert.deepEqual(await listFreshAgents(readSurvivor), agents)
      return (await findMtuAlert(readSurvivor)) === alertId
    }),
  )
  await progress.step(`${former.name} rejoins with both writes and every row of the leaves`, async () => {
    await former.restart()
    await until(`${former.name} has caught up`, async () => {
      const { moments } = await readFormer<{ moments: { name: string }[] }>('show snapshot')
      assert.deepEqual(
        moments.map(({ name }) => name),
        ['healthy', 'outage', 'before', 'after'],
      )
      await expectSuccess(cluster.netq(former.name, 'leaf*', 'diff', 'before'))
      return cluster.allOk(former)
    })
  })
}

async function listFreshAgents(read: Reader): Promise<string[]> {
  const { agents } = await read<{ agents: { hostname: string; status: string }[] }>('show agents')
  return agents.filter(({ status }) => status === 'Fresh').map(({ hostname }) => hostname)
}
